/**
 * Gives each record kind access to its section of the configuration file. Start with {@link
 * KindSettings}.
 */
@NullMarked
package io.ssyncd.source;

import org.jspecify.annotations.NullMarked;
