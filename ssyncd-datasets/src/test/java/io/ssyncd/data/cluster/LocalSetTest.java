package io.ssyncd.data.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.data.DataConfig;
import io.ssyncd.data.DataDriver;
import io.ssyncd.data.DataException;
import io.ssyncd.data.Generation;
import io.ssyncd.data.GenerationName;
import io.ssyncd.data.Offer;
import io.ssyncd.data.Retention;
import io.ssyncd.data.Snapshot;
import java.io.OutputStream;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class LocalSetTest {
  private static final DataConfig CONFIG =
      new DataConfig(
          1, Duration.ofMinutes(1), new Retention(0, 0, 0, 0), Duration.ZERO, 0, 0, 1, List.of());
  private static final Generation NEWEST =
      new Generation(new Snapshot(new GenerationName(7, 2), "new", 0), 0, 0, 0);
  private static final Offer OFFER =
      new Offer() {
        @Override
        public List<Part> parts() {
          return List.of(new Part("", "new", List.of("old"), Map.of()));
        }

        @Override
        public void send(Request request, OutputStream to) {}
      };

  /** A takeover retries this call while the set is live on no member. */
  @Test
  void aPullThatKeepsFailingStaysIncremental() {
    List<List<String>> bases = new ArrayList<>();
    DataException failure = new DataException(DataException.Reason.FAILED, "not permitted");
    DataDriver disk =
        (DataDriver)
            Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {DataDriver.class},
                (proxy, method, arguments) -> {
                  bases.add(((Offer) arguments[1]).parts().get(0).bases());
                  throw failure;
                });
    LocalSet local = new LocalSet("www", disk, CONFIG);
    Catalogue catalogue = new Catalogue(7, "a", "id", "", List.of(NEWEST), new TreeMap<>());

    for (int i = 0; i <= FullCopyFallback.MAX_FAILURES; i++) {
      assertThatThrownBy(() -> local.pull(new Offered(NEWEST, OFFER), catalogue)).isSameAs(failure);
    }

    assertThat(bases).hasSize(FullCopyFallback.MAX_FAILURES + 1).containsOnly(List.of("old"));
  }
}
