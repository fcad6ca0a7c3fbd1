/**
 * System tests of a failover after the leader or its Pound is killed, suspended or has a wrong
 * clock. Start with {@link KilledLeaderTest}.
 */
@NullMarked
package io.ssyncd.system.failover;

import org.jspecify.annotations.NullMarked;
