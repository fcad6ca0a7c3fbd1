package io.ssyncd.node;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Facts about a member's daemon, as one member sees them. They supplement {@link
 * NodeStatus.MemberStatus}.
 *
 * @param name the member's name
 * @param holdsVip whether the member is reachable and reports that its host holds the VIP
 * @param sinceLastContact the time since its last response; null for the observing member, and for
 *     a member that has not responded since the observing member started
 * @param version the release that it last reported; null for release 1.0.0 and earlier, which
 *     report none
 * @param uptime the time since it started, by its wall clock; null if it is unreachable
 */
public record MemberDetails(
    String name,
    boolean holdsVip,
    @Nullable Duration sinceLastContact,
    @Nullable String version,
    @Nullable Duration uptime) {}
