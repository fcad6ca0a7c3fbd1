/**
 * The messages with which the members of pair mode find each other. Start with {@link
 * Introduction}.
 */
@NullMarked
package io.ssyncd.log.atomix.pair;

import org.jspecify.annotations.NullMarked;
