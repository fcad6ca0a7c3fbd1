package io.ssyncd.node.members;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.Readiness;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class ReadinessCodecTest {
  private static final MemberReadiness MIXED =
      MemberReadiness.of(
          Map.of(
              "http ready", Readiness.READY,
              "http filling", Readiness.catchingUp("filling", 24_000, Duration.ofMillis(4_800)),
              "http deaf", Readiness.notReplicating("deaf"),
              "http refusing", Readiness.notReady("geändert"),
              "http absent", Readiness.unavailable("not started").markedAsIntentional(),
              "nft", Readiness.unavailable("no map"),
              "dataset www", Readiness.unavailable("it cannot go live"),
              "recent", Readiness.unavailable("migrating").markedAsIntentional(),
              "cluster", Readiness.unavailable("cut")));

  private static MemberReadiness roundTrip(MemberReadiness readiness) {
    byte[] bytes = ReadinessCodec.encode(readiness);
    assertThat(bytes.length).isLessThanOrEqualTo(ReadinessCodec.MAX_BYTES);
    return ReadinessCodec.decode(ByteBuffer.wrap(bytes));
  }

  @Test
  void allReadinessFieldsSurviveEncodeDecodeRoundTrip() {
    assertThat(roundTrip(MIXED)).isEqualTo(MIXED);
  }

  @Test
  void truncatedReportKeepsMostSevereProblems() {
    Map<String, Readiness> subjects = new TreeMap<>();
    for (int i = 0; i < 256; i++) {
      subjects.put("http farm-" + i, Readiness.notReady("ä".repeat(200)));
    }
    subjects.put("nft", Readiness.unavailable("no map"));

    MemberReadiness read = roundTrip(MemberReadiness.of(subjects));

    assertThat(read.readinessFor("nft")).isEqualTo(subjects.get("nft"));
    assertThat(read.readinessFor("http farm-0").reason()).isEqualTo("ä".repeat(127));
    assertThat(read.readinessFor(ReadinessCodec.OVERFLOW).reason())
        .startsWith(subjects.size() - read.subjects().size() + 1 + " more");
  }

  @Test
  void listsOnlyFarmsWhoseLimitationIsAFault() {
    assertThat(MIXED.farmsWithProblem(Readiness.Impact.NOT_REPLICATED)).containsExactly("deaf");
    assertThat(MIXED.farmsWithProblem(Readiness.Impact.STATE_LOST)).containsExactly("refusing");
    assertThat(MIXED.farmsWithProblem(Readiness.Impact.OUTAGE)).isEmpty();
  }
}
