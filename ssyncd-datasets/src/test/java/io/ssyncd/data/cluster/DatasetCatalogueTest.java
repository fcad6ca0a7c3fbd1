package io.ssyncd.data.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.data.DatasetReplicationConfig;
import io.ssyncd.data.DatasetSnapshot;
import io.ssyncd.data.Generation;
import io.ssyncd.data.GenerationName;
import io.ssyncd.data.SnapshotRetention;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.UnsupportedEntryException;
import io.ssyncd.node.ClusterLink;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class DatasetCatalogueTest {
  private static final long MINUTE = 60_000;
  private static final int DAY = 24 * 60;
  private static final SnapshotRetention NEWEST = new SnapshotRetention(0, 0, 0, 0);
  private static final DatasetCatalogue STARTED =
      new DatasetCatalogue(7, "a", "id", "", List.of(generationAt(1)), new TreeMap<>());

  /** Returns a dataset generation (snapshot) taken at the given minute. */
  private static Generation generationAt(long minute) {
    return new Generation(
        new DatasetSnapshot(new GenerationName(7, minute), "id" + minute, 0),
        minute * MINUTE,
        minute * MINUTE,
        minute);
  }

  /**
   * Adds one generation per minute and applies the retention policy each time, while member "b" is
   * unreachable.
   */
  private static DatasetCatalogue catalogueAfterMinutes(
      int minutes, DatasetCatalogue from, SnapshotRetention keep) {
    DatasetReplicationConfig config =
        new DatasetReplicationConfig(
            1, Duration.ofMinutes(1), keep, Duration.ofDays(1), 0, 0, 1, List.of());
    DatasetCatalogue now = from;
    for (int minute = 2; minute <= minutes; minute++) {
      now =
          now.withNewestGeneration(generationAt(minute))
              .withRetentionPolicyApplied(
                  config,
                  List.of(new ClusterLink.Member("b", false, false, false, false)),
                  minute * MINUTE);
    }
    return now;
  }

  @Test
  void keepsNewestSnapshotOfEachRetentionPeriod() {

    DatasetCatalogue later =
        catalogueAfterMinutes(2 * DAY + 70, STARTED, new SnapshotRetention(0, 2, 2, 2));

    assertThat(later.generations())
        .containsExactly(
            generationAt(2 * DAY - 1),
            generationAt(2 * DAY + 59),
            generationAt(2 * DAY + 69),
            generationAt(2 * DAY + 70));
  }

  @Test
  void retentionPolicyToleratesOneYearClockJump() {
    assertThat(
            new SnapshotRetention(0, 3, 0, 0)
                .selectSnapshotsToKeep(
                    List.of(
                        generationAt(1),
                        generationAt(2),
                        generationAt(3),
                        generationAt(365 * DAY))))
        .hasSize(3)
        .doesNotContain(generationAt(1).name());
  }

  @Test
  void retainsBaseSnapshotOfLaggingReplicaForOneDay() {
    DatasetCatalogue held = STARTED.withUpdatedReplicaState("b", generationAt(1), null, MINUTE);

    assertThat(catalogueAfterMinutes(DAY, held, new SnapshotRetention(0, 64, 0, 0)).generations())
        .hasSize(64)
        .contains(generationAt(1));
    DatasetCatalogue late = catalogueAfterMinutes(DAY + 2, held, NEWEST);
    assertThat(late.generations()).containsExactly(generationAt(DAY + 2));
    assertThat(late.newestCompleteGenerationOn("b")).isEqualTo(generationAt(1));
  }

  @Test
  void doesNotPruneSnapshotThatIsBeingTransferred() {
    assertThat(
            catalogueAfterMinutes(
                    9, STARTED.withUpdatedReplicaState("b", null, generationAt(1), MINUTE), NEWEST)
                .generations())
        .containsExactly(generationAt(1), generationAt(9));
  }

  @Test
  void replicaOfUnchangedDatasetStaysCurrent() {
    Generation still = new Generation(generationAt(1).snapshot(), MINUTE, 9 * MINUTE, 1);

    assertThat(
            STARTED
                .withUpdatedReplicaState("b", generationAt(1), null, MINUTE)
                .withNewestGeneration(still)
                .newestCompleteGenerationOn("b"))
        .isEqualTo(still);
  }

  @Test
  void failoverMarksReplicaAsDivergedWhenItIsAheadOfNewLeader() {
    DatasetCatalogue before =
        STARTED
            .withNewestGeneration(generationAt(2))
            .withUpdatedReplicaState("b", generationAt(1), generationAt(2), 0)
            .withUpdatedReplicaState("c", generationAt(2), null, 0);

    DatasetCatalogue next = before.afterFailover(8, "b", "other", generationAt(1), 2 * MINUTE);

    assertThat(next.origin()).containsSubsequence("7-1", "60 s", "7-2", "only on a, c");
    assertThat(next.knownSnapshots()).containsOnly(generationAt(1));
    assertThat(next.replicas()).containsOnlyKeys("a", "c");
    assertThat(next.replicas().values()).allMatch(DatasetCatalogue.ReplicaState::diverged);
  }

  @Test
  void ignoresDuplicateStaleAndMalformedLogEntries() throws IOException {
    AtomicLong epoch = new AtomicLong(7);
    DatasetCatalogueTable table = new DatasetCatalogueTable(epoch::get);
    DatasetCatalogue next =
        STARTED
            .withNewestGeneration(generationAt(2))
            .withUpdatedReplicaState("b", generationAt(1), generationAt(2), 5);
    byte[] first = DatasetCatalogueTable.encodeLogEntry("www", null, STARTED);
    byte[] second = DatasetCatalogueTable.encodeLogEntry("www", STARTED, next);

    assertThat(table.apply(1, first)).isEqualTo(Outcome.APPLIED);
    assertThat(table.apply(1, first)).isEqualTo(Outcome.DUPLICATE);
    epoch.set(8);
    assertThat(table.apply(1, second)).isEqualTo(Outcome.STALE_EPOCH);
    epoch.set(7);
    assertThat(table.apply(1, Arrays.copyOf(second, 40))).isEqualTo(Outcome.MALFORMED);
    assertThat(table.apply(1, second)).isEqualTo(Outcome.APPLIED);
    assertThat(table.apply(1, first)).isEqualTo(Outcome.CONFLICT);
    assertThatThrownBy(() -> table.apply(1, new byte[] {2}))
        .isInstanceOf(UnsupportedEntryException.class);

    DatasetCatalogueTable restored = new DatasetCatalogueTable(epoch::get);
    restored.readSnapshot(new ByteArrayInputStream(table.encodeForRaftSnapshot()));
    assertThat(restored.get("www")).isEqualTo(next);
    assertThat(restored.stateDigest()).isEqualTo(table.stateDigest());
  }
}
