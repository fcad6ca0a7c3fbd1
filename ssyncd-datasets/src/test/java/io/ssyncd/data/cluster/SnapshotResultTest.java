package io.ssyncd.data.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.data.Generation;
import io.ssyncd.data.GenerationName;
import io.ssyncd.data.Snapshot;
import java.io.IOException;
import org.junit.jupiter.api.Test;

class SnapshotResultTest {
  private static final Generation NEWEST =
      new Generation(new Snapshot(new GenerationName(7, 2), "id", 0), 1, 2, 3);

  @Test
  void readsTheResponseOfRelease1() throws IOException {
    byte[] response = Codec.message(out -> Codec.write(out, NEWEST));

    assertThat(SnapshotResult.decode(response)).isEqualTo(new SnapshotResult(NEWEST, false));
  }

  @Test
  void appendsTheFlagAfterTheFieldsOfRelease1() throws IOException {
    SnapshotResult result = new SnapshotResult(NEWEST, true);

    assertThat(Codec.generation(Codec.fields(result.encode()))).isEqualTo(NEWEST);
    assertThat(SnapshotResult.decode(result.encode())).isEqualTo(result);
  }
}
