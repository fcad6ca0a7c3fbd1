package io.ssyncd.ctl.view;

import io.ssyncd.cli.BalancerSummary;
import io.ssyncd.cli.ReadinessSummary;
import io.ssyncd.cli.response.ClusterView;
import io.ssyncd.cli.response.MemberView;
import io.ssyncd.ctl.terminal.TextGrid;
import java.util.List;
import java.util.Optional;

/** Formats the member list as a text table that fits 80 columns. */
public final class MembersText {
  static final String SEE_MEMBERS = "; see ssyncdctl members";

  private MembersText() {}

  public static String format(List<MemberView> members) {
    TextGrid grid =
        TextGrid.of(
            TextGrid.leftAlignedColumn("MEMBER", 12),
            TextGrid.leftAlignedColumn("ROLE", 9),
            TextGrid.leftAlignedColumn("STATE", 9),
            TextGrid.leftAlignedColumn("UP", 3),
            TextGrid.rightAlignedColumn("APPLIED", 8),
            TextGrid.rightAlignedColumn("LAG", 5),
            TextGrid.rightAlignedColumn("CLOCK", 6),
            TextGrid.leftAlignedColumn("ADDRESS", 21));
    for (MemberView member : members) {
      grid.addRowWrappingLastCell(
          member.name(),
          roleLabel(member),
          member.state().orElse("-"),
          member.reachable() ? "yes" : "NO",
          numberOrDash(member.appliedIndex()),
          lagOrDash(member, member.lagEntries()),
          member.reachable() ? formatClockOffset(member.clockOffsetMs()) : "-",
          member.address());
    }
    return grid.toString();
  }

  /**
   * Formats the members of an active-active cluster.
   *
   * @param withReadiness shows readiness instead of reachability, and narrows the address
   */
  static String formatBalancers(ClusterView status, int maxRows, boolean withReadiness) {
    TextGrid grid =
        TextGrid.of(
            TextGrid.leftAlignedColumn("MEMBER", 14),
            TextGrid.leftAlignedColumn("ROLE", 9),
            withReadiness
                ? TextGrid.leftAlignedColumn("READINESS", 11)
                : TextGrid.leftAlignedColumn("UP", 3),
            TextGrid.leftAlignedColumn("CLIENTS", 12),
            TextGrid.leftAlignedColumn("LAG", 8),
            TextGrid.leftAlignedColumn("ADDRESS", withReadiness ? 21 : 29));
    for (MemberView member : status.members()) {
      String up = member.reachable() ? "yes" : "NO";
      grid.addRowWrappingLastCell(
          member.name(),
          roleLabel(member),
          withReadiness ? ReadinessSummary.formatFailoverReadiness(member) : up,
          BalancerSummary.describeClients(member),
          BalancerSummary.describeLag(status, member),
          member.address());
    }
    return grid.format(maxRows, SEE_MEMBERS);
  }

  static String roleLabel(MemberView member) {
    return member.voter() ? member.role().orElse("-") : "joining";
  }

  /** Formats a clock offset in milliseconds, or in seconds from one second upwards. */
  private static String formatClockOffset(Optional<Double> ms) {
    if (ms.isEmpty()) {
      return "-";
    }
    long value = Math.round(ms.get());
    return Math.abs(value) < 1000 ? value + "ms" : Math.round(value / 1000.0) + "s";
  }

  static Object lagOrDash(MemberView member, Optional<Long> lag) {
    return member.reachable() ? numberOrDash(lag) : "-";
  }

  static Object numberOrDash(Optional<Long> value) {
    return value.isPresent() ? (Object) value.get() : "-";
  }
}
