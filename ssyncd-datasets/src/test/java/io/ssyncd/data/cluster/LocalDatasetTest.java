package io.ssyncd.data.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.data.DatasetDriver;
import io.ssyncd.data.DatasetException;
import io.ssyncd.data.DatasetReplicationConfig;
import io.ssyncd.data.DatasetSnapshot;
import io.ssyncd.data.Generation;
import io.ssyncd.data.GenerationName;
import io.ssyncd.data.SnapshotOffer;
import io.ssyncd.data.SnapshotRetention;
import java.io.OutputStream;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class LocalDatasetTest {
  private static final DatasetReplicationConfig CONFIG =
      new DatasetReplicationConfig(
          1,
          Duration.ofMinutes(1),
          new SnapshotRetention(0, 0, 0, 0),
          Duration.ZERO,
          0,
          0,
          1,
          List.of());
  private static final Generation NEWEST =
      new Generation(new DatasetSnapshot(new GenerationName(7, 2), "new", 0), 0, 0, 0);
  private static final SnapshotOffer OFFER =
      new SnapshotOffer() {
        @Override
        public List<DatasetOrSubvolume> offeredDatasetsOrSubvolumes() {
          return List.of(new DatasetOrSubvolume("", "new", List.of("old"), Map.of()));
        }

        @Override
        public void writeSendStream(StreamRequest request, OutputStream to) {}
      };

  /**
   * A new leader retries this pull during failover while no member serves the dataset, so a slow
   * full copy would prolong the outage.
   */
  @Test
  void doesNotFallBackToFullCopyDuringFailover() {
    List<List<String>> bases = new ArrayList<>();
    DatasetException failure =
        new DatasetException(DatasetException.FailureReason.FAILED, "not permitted");
    DatasetDriver disk =
        (DatasetDriver)
            Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {DatasetDriver.class},
                (proxy, method, arguments) -> {
                  bases.add(
                      ((SnapshotOffer) arguments[1])
                          .offeredDatasetsOrSubvolumes()
                          .get(0)
                          .incrementalBaseIds());
                  throw failure;
                });
    LocalDataset local = new LocalDataset("www", disk, CONFIG);
    DatasetCatalogue catalogue =
        new DatasetCatalogue(7, "a", "id", "", List.of(NEWEST), new TreeMap<>());

    for (int i = 0; i <= FullTransferFallback.MAX_FAILURES; i++) {
      assertThatThrownBy(
              () -> local.pullAndVerifySnapshot(new OfferedGeneration(NEWEST, OFFER), catalogue))
          .isSameAs(failure);
    }

    assertThat(bases).hasSize(FullTransferFallback.MAX_FAILURES + 1).containsOnly(List.of("old"));
  }
}
