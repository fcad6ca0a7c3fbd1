package io.ssyncd.log.internal;

import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.Role;
import org.jspecify.annotations.Nullable;

/**
 * The local member's view of one cluster member.
 *
 * @param name the member's name
 * @param address the member's Raft address as host:port
 * @param witness whether the member only votes and never serves clients
 * @param voter whether the member votes; a new member votes once it has caught up
 * @param role the member's role, which is only ever LEADER or FOLLOWER for a remote member
 * @param reachable whether the member responded recently; always true for the local member
 * @param clock the offset of the member's wall clock, or null if it never responded
 * @param notice the member's latest status message (see {@link ReplicatedLog#publish}), or null if
 *     none was received
 */
public record LogMember(
    String name,
    String address,
    boolean witness,
    boolean voter,
    Role role,
    boolean reachable,
    @Nullable ClockOffset clock,
    byte @Nullable [] notice) {}
