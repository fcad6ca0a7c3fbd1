package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.members.MemberStatusCodec;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Commits must not speed up the periodic work, and failures under load must not wait for it. */
class SteadyLoadTest extends PromotionFixture {
  private static final int STEP_MS = 10;

  private int sessions;

  @BeforeEach
  void startAndSettle() throws Exception {
    cluster.materialise = NodeConfig.Materialise.continuous(Set.of(TestCluster.F1.kind()));
    startWithSessionsOnLeaderA(1);
    time.runFor(TestCluster.SETTLE_TIME);
  }

  private void commitFor(int durationMs, int pauseMs) {
    for (int elapsed = 0; elapsed < durationMs; elapsed += pauseMs) {
      cluster.farmEndpoint("a").putRecord(session("new" + sessions++, 2_000));
      time.runFor(Duration.ofMillis(pauseMs));
    }
  }

  private List<byte[]> recordStatusMessagesOf(String member) {
    List<byte[]> messages = new ArrayList<>();
    cluster.logs.get(member).rewriteNotice =
        message -> {
          messages.add(message);
          return message;
        };
    return messages;
  }

  @ParameterizedTest
  @ValueSource(ints = {10, 50, 400})
  void sendsTwoStatusMessagesASecondAtAnyCommitRate(int pauseMs) {
    List<byte[]> leader = recordStatusMessagesOf("a");
    List<byte[]> follower = recordStatusMessagesOf("b");

    commitFor(10_000, pauseMs);

    assertThat(follower).hasSizeBetween(19, 21);
    // The leader also reports every five seconds that it still serves.
    assertThat(leader).hasSizeBetween(19, 23);
    assertThat(cluster.node("a").status().members()).allMatch(each -> each.lagMs() == 0);
  }

  @ParameterizedTest
  @CsvSource({"a,1000", "a,1160", "a,1320", "b,1000", "b,1160", "b,1320"})
  void reportsAFailureUnderLoadBeforeTheNextTick(String member, int loadMs) {
    commitFor(loadMs, STEP_MS);
    List<byte[]> messages = recordStatusMessagesOf(member);

    cluster.farmEndpoint(member).readiness = Readiness.unavailable("the proxy has crashed");
    time.runFor(Duration.ofMillis(125));

    assertThat(messages)
        .anyMatch(
            each -> MemberStatusCodec.decode(each).readiness().describe().contains("crashed"));
  }

  @Test
  void timedStandbySyncDoesNotWaitForATick() {
    for (int round = 0; round < 5; round++) {
      time.runFor(Duration.ofMillis(3_000));
      commitFor(STEP_MS, STEP_MS);
      cluster.awaitSessionCountOnAll(1 + sessions);

      time.runFor(Duration.ofMillis(125));

      assertThat(cluster.farmEndpoint("b").localRecords).hasSize(1 + sessions);
    }
  }
}
