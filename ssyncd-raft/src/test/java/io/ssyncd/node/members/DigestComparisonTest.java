package io.ssyncd.node.members;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.DigestReport;
import io.ssyncd.node.DigestReport.Result;
import io.ssyncd.node.members.DigestComparison.Told;
import io.ssyncd.session.Scope;
import io.ssyncd.table.MarkedScopes.Marked;
import java.util.List;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class DigestComparisonTest {
  private static final String A = "000000000000000a";
  private static final String B = "000000000000000b";

  private static Told told(String member, long index, String digest) {
    return told(member, index, digest, true, false);
  }

  private static Told told(
      String member, long index, String digest, boolean reachable, boolean leads) {
    return new Told(
        member, reachable, leads, new Notice.Marked(index, digest, true, new TreeMap<>()));
  }

  private static List<Result> results(DigestReport report) {
    return report.members().stream().map(DigestReport.Member::result).toList();
  }

  @Test
  void onlyDigestsOfOneIndexAreCompared() {
    DigestReport report =
        DigestComparison.of(List.of(told("a", 9, B), told("b", 7, A), told("c", 7, A)), 0);
    assertThat(report.index()).isEqualTo(7);
    assertThat(results(report)).containsExactly(Result.BEHIND, Result.EQUAL, Result.EQUAL);
    assertThat(report.differs()).isFalse();
  }

  @Test
  void anOlderIndexThanWantedIsNone() {
    DigestReport report =
        DigestComparison.of(List.of(told("a", 9, A), told("b", 7, A), told("c", 7, A)), 8);
    assertThat(report.index()).isEqualTo(9);
    assertThat(DigestComparison.waits(report, 8)).isTrue();
    assertThat(DigestComparison.of(List.of(told("b", 7, A)), 8).index()).isZero();
  }

  @Test
  void amongTwoTheLeaderIsRight() {
    DigestReport report =
        DigestComparison.of(List.of(told("a", 7, A), told("b", 7, B, true, true)), 0);
    assertThat(results(report)).containsExactly(Result.DIFFERS, Result.EQUAL);
    assertThat(DigestComparison.difference(report)).isEqualTo("a versus b");
  }

  @Test
  void whoIsOutOfReachIsNotCompared() {
    DigestReport report =
        DigestComparison.of(List.of(told("a", 7, A), told("b", 7, B, false, true)), 0);
    assertThat(results(report)).containsExactly(Result.EQUAL, Result.UNREACHABLE);
    assertThat(report.equal()).isFalse();
  }

  @Test
  void aScopeThatAWholeListLacksIsEmptyAndElseUnknown() {
    TreeMap<Scope, Marked> one = new TreeMap<>();
    one.put(Scope.farm("f1"), new Marked(3, B));
    DigestReport report =
        DigestComparison.of(
            List.of(
                new Told("a", true, true, new Notice.Marked(7, B, true, one)),
                told("b", 7, A),
                new Told("c", true, false, new Notice.Marked(7, B, false, new TreeMap<>()))),
            0);
    assertThat(report.scopes().get(0).members())
        .extracting(DigestReport.ScopeDigest::result)
        .containsExactly(Result.EQUAL, Result.DIFFERS, Result.UNKNOWN);
    assertThat(DigestComparison.difference(report)).endsWith("in http f1");
  }

  @Test
  void nobodyHasMarkedYet() {
    DigestReport report = DigestComparison.of(List.of(new Told("a", true, true, null)), 0);
    assertThat(report.index()).isZero();
    assertThat(report.digest()).isNull();
    assertThat(results(report)).containsExactly(Result.BEHIND);
  }
}
