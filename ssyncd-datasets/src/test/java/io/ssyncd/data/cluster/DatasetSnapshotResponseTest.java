package io.ssyncd.data.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.data.DatasetSnapshot;
import io.ssyncd.data.Generation;
import io.ssyncd.data.GenerationName;
import java.io.IOException;
import org.junit.jupiter.api.Test;

class DatasetSnapshotResponseTest {
  private static final Generation NEWEST =
      new Generation(new DatasetSnapshot(new GenerationName(7, 2), "id", 0), 1, 2, 3);

  @Test
  void encodesTheGenerationAndThenTheFlag() throws IOException {
    DatasetSnapshotResponse result = new DatasetSnapshotResponse(NEWEST, true);

    assertThat(DatasetCodec.readGeneration(DatasetCodec.openMessageForReading(result.encode())))
        .isEqualTo(NEWEST);
    assertThat(DatasetSnapshotResponse.decode(result.encode())).isEqualTo(result);
  }
}
