package io.ssyncd.ctl;

import io.ssyncd.cli.response.MemberView;
import java.util.List;
import java.util.OptionalDouble;
import java.util.OptionalLong;

/** The members for people, in 80 columns. */
final class MembersText {
  private MembersText() {}

  /** All that is known of each. */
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

  /** How far a clock is ahead, in the unit that fits. */
  private static String offset(OptionalDouble ms) {
    if (ms.isEmpty()) {
      return "-";
    }
    long value = Math.round(ms.getAsDouble());
    return Math.abs(value) < 1000 ? value + "ms" : Math.round(value / 1000.0) + "s";
  }

  /** How far a member is behind; of one that does not answer nobody knows. */
  static Object lag(MemberView member, OptionalLong lag) {
    return member.reachable() ? number(lag) : "-";
  }

  static Object number(OptionalLong value) {
    return value.isPresent() ? (Object) value.getAsLong() : "-";
  }
}
