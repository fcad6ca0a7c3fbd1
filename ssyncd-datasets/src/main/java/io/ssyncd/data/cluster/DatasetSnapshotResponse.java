package io.ssyncd.data.cluster;

import io.ssyncd.data.Generation;
import java.io.DataInput;
import java.io.EOFException;
import java.io.IOException;

/**
 * The leader's response to a request for a snapshot.
 *
 * @param newest the generation that equals the live dataset
 * @param incomplete whether the live dataset has mounts or subvolumes that the generation lacks
 */
record DatasetSnapshotResponse(Generation newest, boolean incomplete) {
  byte[] encode() {
    return DatasetCodec.encodeMessage(
        out -> {
          DatasetCodec.write(out, newest);
          out.writeBoolean(incomplete);
        });
  }

  static DatasetSnapshotResponse decode(byte[] response) throws IOException {
    DataInput in = DatasetCodec.openMessage(response);
    Generation newest = DatasetCodec.readGeneration(in);
    try {
      return new DatasetSnapshotResponse(newest, in.readBoolean());
    } catch (EOFException e) {
      // Release 1.0.0 sends only the generation.
      return new DatasetSnapshotResponse(newest, /* incomplete= */ false);
    }
  }
}
