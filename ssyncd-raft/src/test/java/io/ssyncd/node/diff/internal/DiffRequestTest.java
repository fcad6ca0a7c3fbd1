package io.ssyncd.node.diff.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.ssyncd.session.Scope;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.UUID;
import org.junit.jupiter.api.Test;

class DiffRequestTest {
  private static final UUID REQUEST = new UUID(1, 2);
  private static final List<DiffRequest> ALL =
      List.of(
          new DiffRequest.PrepareComparison(REQUEST),
          new DiffRequest.GetScopeDigests(REQUEST, 500),
          new DiffRequest.GetBucketDigests(REQUEST, Scope.farm("f1"), 64),
          new DiffRequest.GetBucketRecords(REQUEST, Scope.table("T"), 64, 7, 30),
          new DiffRequest.EndComparison(REQUEST));

  @Test
  void requestsSurviveEncodingAndDecoding() {
    for (DiffRequest request : ALL) {
      assertThat(DiffRequest.decode(request.encode())).isEqualTo(request);
    }
  }

  @Test
  void rejectsEveryTruncatedRequest() {
    for (DiffRequest request : ALL) {
      byte[] bytes = request.encode();
      for (int length = 0; length < bytes.length; length++) {
        byte[] cut = Arrays.copyOf(bytes, length);
        assertThatIllegalArgumentException().isThrownBy(() -> DiffRequest.decode(cut));
      }
    }
  }

  @Test
  void decodingCorruptRequestThrowsNoUnexpectedException() {
    long seed = Long.getLong("ssyncd.seed", System.nanoTime());
    Random random = new Random(seed);
    for (int i = 0; i < 20_000; i++) {
      byte[] bytes = ALL.get(i % ALL.size()).encode();
      bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
      try {
        assertThat(DiffRequest.decode(bytes)).as("seed %d", seed).isNotNull();
      } catch (IllegalArgumentException refused) {
        assertThat(refused).as("seed %d", seed).hasMessageMatching("(?s).+");
      }
    }
  }
}
