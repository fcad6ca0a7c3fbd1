package io.ssyncd.ctl;

import io.ssyncd.cli.response.MemberView;
import java.util.List;
import java.util.OptionalDouble;
import java.util.OptionalLong;

/** Formats the member list as a text table that fits 80 columns. */
final class MembersText {
  private MembersText() {}

  /**
   * Returns a table with each member's role, state, reachability, log position, clock offset and
   * address.
   */
  static String of(List<MemberView> members) {
    Grid grid =
        Grid.of(
            Grid.left("MEMBER", 12),
            Grid.left("ROLE", 9),
            Grid.left("STATE", 9),
            Grid.left("UP", 3),
            Grid.right("APPLIED", 8),
            Grid.right("LAG", 5),
            Grid.right("CLOCK", 6),
            Grid.left("ADDRESS", 21));
    for (MemberView member : members) {
      grid.rowWithLongEnd(
          member.name(),
          role(member),
          member.state(),
          member.reachable() ? "yes" : "NO",
          number(member.appliedIndex()),
          lag(member, member.lagEntries()),
          member.reachable() ? offset(member.clockOffsetMs()) : "-",
          member.address());
    }
    return grid.toString();
  }

  static String role(MemberView member) {
    return member.voter() ? member.role() : "joining";
  }

  /** Formats a clock offset in milliseconds, or in seconds from one second upwards. */
  private static String offset(OptionalDouble ms) {
    if (ms.isEmpty()) {
      return "-";
    }
    long value = Math.round(ms.getAsDouble());
    return Math.abs(value) < 1000 ? value + "ms" : Math.round(value / 1000.0) + "s";
  }

  /** Returns the member's replication lag, or a dash if the member is unreachable. */
  static Object lag(MemberView member, OptionalLong lag) {
    return member.reachable() ? number(lag) : "-";
  }

  static Object number(OptionalLong value) {
    return value.isPresent() ? (Object) value.getAsLong() : "-";
  }
}
