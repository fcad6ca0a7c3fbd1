/**
 * Shared code for the xt_recent and nftables sources, which must poll because the kernel sends no
 * change events. Start with {@link PollSchedule} and {@link Reporter}.
 */
@NullMarked
package io.ssyncd.source.polled;

import org.jspecify.annotations.NullMarked;
