package io.ssyncd.node.probe;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.NodeConfig.Probes;
import io.ssyncd.node.NodeStatus.ProbeStatus.State;
import io.ssyncd.node.probe.ProbeResult.Certificate;
import io.ssyncd.session.Bytes;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ProbeOverviewTest {
  private static final Instant NOW = Instant.parse("2030-01-01T00:00:00Z");

  private static Certificate certificate(String digit, int fromDay, int toDay) {
    return new Certificate(
        digit.repeat(64), NOW.plus(Duration.ofDays(fromDay)), NOW.plus(Duration.ofDays(toDay)));
  }

  private static ProbeReport report(boolean serving, String detail, Certificate certificate) {
    return new ProbeReport(
        "n".repeat(32), 1, State.PASSING, detail, serving, true, false, certificate);
  }

  @ParameterizedTest
  @CsvSource({
    "a, -60, 30, ''",
    "a, -60, -1, expired at 2029-12-31T00:00:00Z",
    "a, -80, 10, expires at 2030-01-11T00:00:00Z",
    "a, -4, 2, ''",
    "a, 1, 90, is not valid before 2030-01-02T00:00:00Z"
  })
  void reportsProblemsOfAStandbysCertificate(String digit, int from, int to, String expected) {
    Certificate own = certificate(digit, from, to);
    ProbeReport standby = report(false, "", own);
    var all = Map.of("lb1", report(true, "", certificate("a", -60, 30)), "lb2", standby);
    assertThat(String.join(";", ProbeOverview.findProblems(own, standby, all, NOW)))
        .isEqualTo(expected);
  }

  /** Each balancer has a fingerprint and the days of its validity. The first one serves. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          a -60 30  | b -1 89   | b -1 89   | lb1 is older than the one on lb2
          b -1 89   | a -60 30  | b -1 89   | lb2 is older than the one on lb1
          a -60 30  | a -60 30  | b -1 89   | lb1 is older than the one on lb3, lb2 is older than the one on lb3
          a -60 30  | b -30 60  | c -1 89   | lb1 is older than the one on lb3, lb2 is older than the one on lb3
          a -1 30   | b -1 89   | b -1 89   | lb1 is older than the one on lb2
          a -60 30  | b -60 30  | a -60 30  | lb2 differs from the one on the serving balancer lb1
          a -60 30  | b -99 999 | a -60 30  | lb2 differs from the one on the serving balancer lb1
          a -60 30  | b 1 90    | a -60 30  | lb2 is not valid before 2030-01-02T00:00:00Z, lb2 differs from the one on the serving balancer lb1
          """)
  void blamesTheBalancersWithTheOldCertificate(
      String lb1, String lb2, String lb3, String expected) {
    Map<String, ProbeReport> all = new TreeMap<>();
    for (String text : List.of(lb1, lb2, lb3)) {
      String[] words = text.split(" ", -1);
      Certificate certificate =
          certificate(words[0], Integer.parseInt(words[1]), Integer.parseInt(words[2]));
      all.put("lb" + (all.size() + 1), report(all.isEmpty(), "", certificate));
    }
    List<String> blamed = new ArrayList<>();
    all.forEach(
        (member, report) ->
            ProbeOverview.findProblems(report.certificate(), report, all, NOW)
                .forEach(problem -> blamed.add(member + " " + problem.split("\\. ", -1)[0])));

    assertThat(String.join(", ", blamed)).isEqualTo(expected);
  }

  @Test
  void reportsSurviveEncodingAndFitIntoTheStatusMessage() {
    ProbeReport report = report(true, "x".repeat(200), certificate("a", -1, 1));
    assertThat(ProbeCodec.decodeReports(ProbeCodec.encodeReports(List.of(report), List.of())))
        .containsExactly(report);
    Bytes most =
        ProbeCodec.encodeReports(Collections.nCopies(Probes.MAX_PROBES, report), List.of());
    assertThat(ProbeCodec.decodeReports(most)).hasSize(Probes.MAX_PROBES);
    for (int length = 0; length < most.length(); length += 7) {
      assertThat(ProbeCodec.decodeReports(Bytes.of(most.toArray(), 0, length))).isEmpty();
    }
  }

  @Test
  void removesControlCharactersFromAnotherMembersText() {
    Bytes field = ProbeCodec.encodeReports(List.of(report(true, "a\033[2J\n", null)), List.of());
    assertThat(ProbeCodec.decodeReports(field).get(0).detail()).isEqualTo("a?[2J?");
  }
}
