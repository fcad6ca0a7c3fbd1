/**
 * The local ends of the feeds: their sinks written and their sources heard, while this node leads
 * and while it follows. Internal: no API for programs.
 *
 * <p>A follower writes changed records about once per second. Once per minute, the follower also
 * compares its Pound and kernel with the replicated records that have not changed.
 *
 * <p>If its Pound serves no clients, the follower writes to it at full speed to be ready for a
 * failover sooner.
 *
 * <p>Reading all sessions of a large farm back from Pound (a dump) would delay a failover. Above
 * 20,000 sessions, a standby therefore requests a dump in only two cases: after it has filled a
 * newly started Pound, and after Pound has deleted an unexpired session.
 */
@NullMarked
package io.ssyncd.node.feed;

import org.jspecify.annotations.NullMarked;
