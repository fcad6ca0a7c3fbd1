package io.ssyncd.node.members;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.DigestReport;
import io.ssyncd.node.DigestReport.Result;
import io.ssyncd.node.members.DigestComparison.ReportedDigest;
import io.ssyncd.session.Scope;
import io.ssyncd.table.state.MarkedScopes.Marked;
import io.ssyncd.table.state.TableMark;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DigestComparisonTest {
  private static final String A = "000000000000000a";
  private static final String B = "000000000000000b";

  private static ReportedDigest memberDigest(String member, long index, String digest) {
    return memberDigest(member, index, digest, true, false);
  }

  private static ReportedDigest memberDigest(
      String member, long index, String digest, boolean reachable, boolean leads) {
    return new ReportedDigest(
        member,
        reachable,
        leads,
        new MemberStatusMessage.StateDigest(index, digest, true, new TreeMap<>()),
        0);
  }

  private static List<Result> results(DigestReport report) {
    return report.members().stream().map(DigestReport.Member::result).toList();
  }

  /** A report is an index and a digest, and a minus marks an unreachable voter. */
  @ParameterizedTest
  @CsvSource({
    "7a 7b 7b, outvoted",
    "7a 5b 5b, outvoted",
    "7a 7a 7b 7b 7b, outvoted",
    "7a 6b 6b, outvoted",
    "7a 8b 8b, outvoted",
    "7a, agreed",
    "7a 7a 7b, agreed",
    "7a 7a 7b-, agreed",
    "7a 7b, unchanged",
    "7a 7b 7c, unchanged",
    "7a 7a 7b 7b, unchanged",
    "7a 7b 7b-, unchanged",
    "7a 7b 7b 7a- 7a-, unchanged",
    "7a 7b 5b, unchanged",
    "7a 9b 9b, unchanged",
    "7a 4b 4b, unchanged",
    "7a 7a- 7a-, unchanged"
  })
  void onlyAMajorityOfAllVotersDecidesWhetherAMemberIsOutvoted(String reports, String expected) {
    UUID request = new UUID(0, 0);
    List<TableMark> own = List.of(new TableMark(request, 5, "a"), new TableMark(request, 7, "a"));
    List<ReportedDigest> voters = new ArrayList<>();
    for (String each : reports.split(" ", -1)) {
      voters.add(
          memberDigest(
              "n" + voters.size(),
              each.charAt(0) - '0',
              each.substring(1, 2),
              !each.endsWith("-"),
              false));
    }
    assertThat(DigestComparison.isOutvoted(false, voters, 8, own))
        .isEqualTo(expected.equals("outvoted"));
    assertThat(DigestComparison.isOutvoted(true, voters, 8, own))
        .isEqualTo(!expected.equals("agreed"));
  }

  @Test
  void comparesOnlyDigestsTakenAtSameLogIndex() {
    DigestReport report =
        DigestComparison.of(
            List.of(memberDigest("a", 9, B), memberDigest("b", 7, A), memberDigest("c", 7, A)), 0);
    assertThat(report.index()).isEqualTo(7);
    assertThat(results(report)).containsExactly(Result.BEHIND, Result.EQUAL, Result.EQUAL);
    assertThat(report.differs()).isFalse();
  }

  /** Older releases could merge two histories. A member then drops the leader's entries. */
  @Test
  void memberThatPassedAMarkWithoutRecordingItDiffers() {
    MemberStatusMessage.StateDigest old = memberDigest("b", 3, B).stateDigest();
    DigestReport report =
        DigestComparison.of(
            List.of(
                memberDigest("a", 9, A),
                new ReportedDigest("b", true, false, old, 9),
                new ReportedDigest("c", true, false, old, 8),
                new ReportedDigest("d", true, false, null, 12)),
            0);
    assertThat(results(report))
        .containsExactly(Result.EQUAL, Result.DIFFERS, Result.BEHIND, Result.DIFFERS);
    assertThat(report.differs()).isTrue();
  }

  @Test
  void ignoresDigestsOlderThanTheRequestedIndex() {
    DigestReport report =
        DigestComparison.of(
            List.of(memberDigest("a", 9, A), memberDigest("b", 7, A), memberDigest("c", 7, A)), 8);
    assertThat(report.index()).isEqualTo(9);
    assertThat(DigestComparison.isAwaitingDigestFromReachableMember(report, 8)).isTrue();
    assertThat(DigestComparison.of(List.of(memberDigest("b", 7, A)), 8).index()).isZero();
  }

  @Test
  void digestOfLeaderWinsATie() {
    DigestReport report =
        DigestComparison.of(
            List.of(memberDigest("a", 7, A), memberDigest("b", 7, B, true, true)), 0);
    assertThat(results(report)).containsExactly(Result.DIFFERS, Result.EQUAL);
    assertThat(DigestComparison.describeDigestMismatch(report)).isEqualTo("a versus b");
  }

  @Test
  void unreachableMemberIsNotCompared() {
    DigestReport report =
        DigestComparison.of(
            List.of(memberDigest("a", 7, A), memberDigest("b", 7, B, false, true)), 0);
    assertThat(results(report)).containsExactly(Result.EQUAL, Result.UNREACHABLE);
    assertThat(report.equal()).isFalse();
  }

  @Test
  void farmAbsentFromMemberReportCountsAsEmpty() {
    TreeMap<Scope, Marked> one = new TreeMap<>();
    one.put(Scope.farm("f1"), new Marked(3, B));
    DigestReport report =
        DigestComparison.of(
            List.of(
                new ReportedDigest(
                    "a", true, true, new MemberStatusMessage.StateDigest(7, B, true, one), 0),
                memberDigest("b", 7, A),
                new ReportedDigest(
                    "c",
                    true,
                    false,
                    new MemberStatusMessage.StateDigest(7, B, false, new TreeMap<>()),
                    0)),
            0);
    assertThat(report.scopes().get(0).members())
        .extracting(DigestReport.ScopeDigest::result)
        .containsExactly(Result.EQUAL, Result.DIFFERS, Result.UNKNOWN);
    assertThat(DigestComparison.describeDigestMismatch(report)).endsWith("in http f1");
  }

  @Test
  void reportHasNoDigestIfNoMemberHasComputedOne() {
    DigestReport report =
        DigestComparison.of(List.of(new ReportedDigest("a", true, true, null, 0)), 0);
    assertThat(report.index()).isZero();
    assertThat(report.digest()).isNull();
    assertThat(results(report)).containsExactly(Result.BEHIND);
  }
}
