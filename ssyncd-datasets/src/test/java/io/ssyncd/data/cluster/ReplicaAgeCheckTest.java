package io.ssyncd.data.cluster;

import static io.ssyncd.node.Readiness.State.CATCHING_UP;
import static io.ssyncd.node.Readiness.State.NOT_READY;
import static io.ssyncd.node.Readiness.State.READY;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.data.DatasetSnapshot;
import io.ssyncd.data.Generation;
import io.ssyncd.data.GenerationName;
import io.ssyncd.node.Readiness;
import java.time.Duration;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/**
 * Tests the readiness of member b's replica of a dataset that is live on member a. The snapshot
 * interval is one minute, and the clock of member a is set to 1970.
 */
class ReplicaAgeCheckTest {
  private final ReplicaAgeCheck age = new ReplicaAgeCheck(Duration.ofMinutes(1));
  private DatasetCatalogue catalogue =
      new DatasetCatalogue(7, "a", "id", "", List.of(generation(1, 0)), new TreeMap<>())
          .withUpdatedReplicaState("b", generation(1, 0), null, 0);
  private long pulled;
  private boolean failing;

  private static Generation generation(long number, long currentSeconds) {
    return new Generation(
        new DatasetSnapshot(new GenerationName(7, number), "id" + number, 0),
        0,
        currentSeconds * 1000,
        0);
  }

  private Readiness.State readinessAt(long seconds) {
    return age.evaluateFailoverReadiness(
            catalogue, "b", pulled, failing, TimeUnit.SECONDS.toNanos(seconds))
        .state();
  }

  private void completeTransfer() {
    catalogue = catalogue.withUpdatedReplicaState("b", catalogue.newestGeneration(), null, 0);
  }

  @Test
  void replicaStaysReadyWhileLeaderConfirmsThatDataIsUnchanged() {
    for (int second = 0; second <= 600; second += 60) {
      catalogue = catalogue.withNewestGeneration(generation(1, second));
      assertThat(readinessAt(second)).isEqualTo(READY);
      assertThat(readinessAt(second + 59)).isEqualTo(READY);
    }
    assertThat(readinessAt(700)).isEqualTo(NOT_READY);
    assertThat(age.evaluateFailoverReadiness(catalogue, "a", 0, false, Long.MAX_VALUE / 2))
        .isEqualTo(Readiness.READY);
  }

  @Test
  void replicaStaysReadyDuringSlowTransferThatMakesProgress() {
    // The timestamp of the generation above simulates a forward step of the leader's clock.
    catalogue = catalogue.withNewestGeneration(generation(2, 3600));
    for (int second = 60; second < 115; second += 5) {
      pulled++;
      assertThat(readinessAt(second)).isEqualTo(READY);
    }
  }

  @Test
  void stalledTransferMakesReplicaNotReadyUntilItCompletes() {
    catalogue = catalogue.withNewestGeneration(generation(2, 60));
    assertThat(readinessAt(60)).isEqualTo(READY);
    assertThat(readinessAt(80)).isEqualTo(NOT_READY);
    pulled++;
    assertThat(readinessAt(81)).isEqualTo(CATCHING_UP);
    completeTransfer();
    assertThat(readinessAt(82)).isEqualTo(READY);
  }

  @Test
  void replicaIsNotReadyWhileTransfersFailMidway() {
    catalogue = catalogue.withNewestGeneration(generation(2, 60));
    failing = true;
    assertThat(readinessAt(60)).isEqualTo(READY);
    pulled++;
    assertThat(readinessAt(80)).isEqualTo(NOT_READY);
  }

  @Test
  void reportsCatchingUpWhenReplicaIsManySnapshotsBehind() {
    catalogue = catalogue.withNewestGeneration(generation(30, 1800));
    assertThat(readinessAt(0)).isEqualTo(CATCHING_UP);
    completeTransfer();
    assertThat(readinessAt(1)).isEqualTo(READY);
  }

  private void confirmUnchangedAt(long... seconds) {
    for (long second : seconds) {
      catalogue = catalogue.withNewestGeneration(generation(1, second));
      assertThat(readinessAt(second)).isEqualTo(READY);
    }
  }

  @Test
  void allowsOlderReplicaWhenLeaderTakesSnapshotsLessOften() {
    confirmUnchangedAt(0, 300, 600);
    assertThat(readinessAt(899)).isEqualTo(READY);
    assertThat(readinessAt(920)).isEqualTo(NOT_READY);
  }

  @Test
  void replicaAgeLimitDoesNotGrowAfterOneLateSnapshot() {
    confirmUnchangedAt(0, 60, 3600);
    assertThat(readinessAt(3680)).isEqualTo(NOT_READY);
  }
}
