package io.ssyncd.node.members;

import io.ssyncd.node.DigestReport;
import io.ssyncd.node.DigestReport.Member;
import io.ssyncd.node.DigestReport.Result;
import io.ssyncd.node.DigestReport.ScopeDigest;
import io.ssyncd.node.DigestReport.ScopeDigests;
import io.ssyncd.session.Scope;
import io.ssyncd.table.MarkedScopes;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Compares the digests that the members reported for one log index, and identifies the members that
 * differ from the majority.
 */
final class DigestComparison {
  private DigestComparison() {}

  /**
   * The digest that one member last reported.
   *
   * @param first whether this member's digest wins a tied vote, which is true for the leader
   */
  record Told(String member, boolean reachable, boolean first, Notice.@Nullable Marked mark) {}

  private static final MarkedScopes.Marked NOTHING = new MarkedScopes.Marked(0, "0".repeat(16));

  /**
   * Compares digests at the highest index that two reachable members have reported, or else at the
   * highest reported index. The most common digest counts as correct, and the leader's breaks a
   * tie.
   *
   * @param least the lowest acceptable index; 0 for any
   */
  static DigestReport of(List<Told> told, long least) {
    long index = index(told, least);
    List<Told> compared = told.stream().filter(each -> at(each, index)).toList();
    String right = mostly(compared, each -> marked(each).digest());
    List<Member> members = new ArrayList<>();
    for (Told each : told) {
      Notice.Marked mark = each.mark();
      Result result =
          !each.reachable()
              ? Result.UNREACHABLE
              : !at(each, index)
                  ? Result.BEHIND
                  : marked(each).digest().equals(right) ? Result.EQUAL : Result.DIFFERS;
      members.add(
          new Member(
              each.member(),
              result,
              mark == null ? null : mark.index(),
              mark == null ? null : mark.digest()));
    }
    return new DigestReport(compared.isEmpty() ? 0 : index, right, members, scopes(compared));
  }

  private static long index(List<Told> told, long least) {
    SortedMap<Long, Integer> members = new TreeMap<>(Collections.reverseOrder());
    for (Told each : told) {
      Notice.Marked mark = each.mark();
      if (each.reachable() && mark != null && mark.index() >= least) {
        members.merge(mark.index(), 1, Integer::sum);
      }
    }
    Optional<Long> shared =
        members.entrySet().stream()
            .filter(each -> each.getValue() > 1)
            .map(Map.Entry::getKey)
            .findFirst();
    return shared.orElse(members.isEmpty() ? 0 : members.firstKey());
  }

  private static boolean at(Told each, long index) {
    Notice.Marked mark = each.mark();
    return each.reachable() && mark != null && mark.index() == index;
  }

  private static Notice.Marked marked(Told each) {
    return java.util.Objects.requireNonNull(each.mark(), "compared");
  }

  private static @Nullable String mostly(List<Told> of, Function<Told, String> digest) {
    Map<String, Long> votes =
        of.stream().collect(Collectors.groupingBy(digest, TreeMap::new, Collectors.counting()));
    long most = votes.values().stream().mapToLong(Long::longValue).max().orElse(0);
    return of.stream()
        .sorted((a, b) -> Boolean.compare(b.first(), a.first()))
        .map(digest)
        .filter(each -> votes.getOrDefault(each, 0L) == most)
        .findFirst()
        .orElse(null);
  }

  private static List<ScopeDigests> scopes(List<Told> compared) {
    SortedSet<Scope> all = new TreeSet<>();
    compared.forEach(each -> all.addAll(marked(each).scopes().keySet()));
    List<ScopeDigests> scopes = new ArrayList<>();
    for (Scope scope : all) {
      List<Told> telling = compared.stream().filter(each -> of(each, scope) != null).toList();
      String right =
          mostly(telling, each -> java.util.Objects.requireNonNull(of(each, scope)).digest());
      List<ScopeDigest> members = new ArrayList<>();
      for (Told each : compared) {
        MarkedScopes.Marked found = of(each, scope);
        members.add(
            found == null
                ? new ScopeDigest(each.member(), Result.UNKNOWN, null, null)
                : new ScopeDigest(
                    each.member(),
                    found.digest().equals(right) ? Result.EQUAL : Result.DIFFERS,
                    found.records(),
                    found.digest()));
      }
      scopes.add(new ScopeDigests(scope, members));
    }
    return scopes;
  }

  /**
   * Returns a member's digest for a farm, table or map, or null if it was not reported. A complete
   * report omits only empty ones.
   */
  private static MarkedScopes.@Nullable Marked of(Told each, Scope scope) {
    Notice.Marked mark = marked(each);
    return mark.scopes().getOrDefault(scope, mark.whole() ? NOTHING : null);
  }

  /** Describes which members differ and where, such as {@code lb1, lb2 versus lb3, in http f1}. */
  static String difference(DigestReport report) {
    Map<String, List<String>> byDigest = new TreeMap<>();
    for (Member member : report.members()) {
      if (member.result() == Result.EQUAL || member.result() == Result.DIFFERS) {
        byDigest
            .computeIfAbsent(String.valueOf(member.digest()), unused -> new ArrayList<>())
            .add(member.name());
      }
    }
    String who =
        byDigest.values().stream()
            .map(names -> String.join(", ", names))
            .sorted()
            .collect(Collectors.joining(" versus "));
    String where =
        report.scopes().stream()
            .filter(s -> s.members().stream().anyMatch(m -> m.result() == Result.DIFFERS))
            .map(s -> s.scope().toString())
            .limit(5)
            .collect(Collectors.joining(", "));
    return who + (where.isEmpty() ? "" : ", in " + where);
  }

  /** Returns whether the member's digest differs from the majority's. */
  static boolean isOff(DigestReport report, String member) {
    return report.members().stream()
        .anyMatch(each -> each.name().equals(member) && each.result() == Result.DIFFERS);
  }

  /**
   * Returns whether a reachable member has not yet reported a digest at or after the given index.
   */
  static boolean waits(DigestReport report, long least) {
    return report.index() < least
        || report.members().stream().anyMatch(member -> member.result() == Result.BEHIND);
  }
}
