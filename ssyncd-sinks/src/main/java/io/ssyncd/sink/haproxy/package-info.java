/** Writes replicated entries to HAProxy's stick tables. This package is internal. */
@NullMarked
package io.ssyncd.sink.haproxy;

import org.jspecify.annotations.NullMarked;
