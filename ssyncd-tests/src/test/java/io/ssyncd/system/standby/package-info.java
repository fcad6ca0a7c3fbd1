/**
 * System tests of standby sync, which writes replicated records to a follower's Pound and kernel.
 * Start with {@link FollowerTest}.
 */
@NullMarked
package io.ssyncd.system.standby;

import org.jspecify.annotations.NullMarked;
