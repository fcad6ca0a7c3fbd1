/** The in-memory mirror of the local stick tables, and the settings that select them. */
@NullMarked
package io.ssyncd.haproxy.table;

import org.jspecify.annotations.NullMarked;
