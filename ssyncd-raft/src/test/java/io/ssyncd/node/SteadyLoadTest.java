package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.members.MemberStatusCodec;
import io.ssyncd.session.Kind;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Commits must not speed up the periodic work, and failures under load must not wait for it. */
class SteadyLoadTest extends PromotionFixture {
  private static final int STEP_MS = 10;

  private int sessions;

  /**
   * @param writesOnCommit whether the standbys write each commit at once, as they do for HAProxy
   */
  private void startAndSettle(boolean writesOnCommit) throws Exception {
    Kind kind = TestCluster.F1.kind();
    cluster.materialise =
        writesOnCommit
            ? new NodeConfig.Materialise(
                Set.of(kind), Map.of(), Map.of(kind, Duration.ZERO), 100, Set.of(kind))
            : NodeConfig.Materialise.continuous(Set.of(kind));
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
  void sendsTwoStatusMessagesASecondAtAnyCommitRate(int pauseMs) throws Exception {
    startAndSettle(/* writesOnCommit= */ false);
    List<byte[]> leader = recordStatusMessagesOf("a");
    List<byte[]> follower = recordStatusMessagesOf("b");

    commitFor(10_000, pauseMs);

    assertThat(follower).hasSizeBetween(19, 21);
    // The leader also reports every five seconds that it still serves.
    assertThat(leader).hasSizeBetween(19, 23);
    assertThat(cluster.node("a").status().members()).allMatch(each -> each.lagMs() == 0);
  }

  @ParameterizedTest
  @CsvSource({
    "a,1000,false",
    "a,1160,false",
    "a,1320,false",
    "b,1000,false",
    "b,1160,false",
    "b,1320,false",
    "b,1000,true",
    "b,1080,true",
    "b,1160,true"
  })
  void reportsAFailureUnderLoadBeforeTheNextTick(String member, int loadMs, boolean writesOnCommit)
      throws Exception {
    startAndSettle(writesOnCommit);
    commitFor(loadMs, STEP_MS);
    List<byte[]> messages = recordStatusMessagesOf(member);

    cluster.farmEndpoint(member).readiness = Readiness.unavailable("the proxy has crashed");
    time.runFor(Duration.ofMillis(125));

    assertThat(messages)
        .anyMatch(
            each -> MemberStatusCodec.decode(each).readiness().describe().contains("crashed"));
  }

  /** A crash also ends the load, and HAProxy's link reports it only after a grace period of 1 s. */
  @ParameterizedTest
  @ValueSource(ints = {1000, 1080, 1160, 1240, 1320, 1400})
  void reportsACrashThatEndedTheLoadBeforeTheNextTick(int loadMs) throws Exception {
    startAndSettle(/* writesOnCommit= */ true);
    commitFor(loadMs, STEP_MS);
    time.runFor(Duration.ofMillis(1_100));
    List<byte[]> messages = recordStatusMessagesOf("a");

    cluster.farmEndpoint("a").readiness = Readiness.unavailable("the proxy has crashed");
    time.runFor(Duration.ofMillis(125));

    assertThat(messages)
        .anyMatch(
            each -> MemberStatusCodec.decode(each).readiness().describe().contains("crashed"));
  }

  @Test
  void timedStandbySyncDoesNotWaitForATick() throws Exception {
    startAndSettle(/* writesOnCommit= */ false);
    for (int round = 0; round < 5; round++) {
      time.runFor(Duration.ofMillis(3_000));
      commitFor(STEP_MS, STEP_MS);
      cluster.awaitSessionCountOnAll(1 + sessions);

      time.runFor(Duration.ofMillis(125));

      assertThat(cluster.farmEndpoint("b").localRecords).hasSize(1 + sessions);
    }
  }
}
