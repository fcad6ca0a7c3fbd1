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
record SnapshotResult(Generation newest, boolean incomplete) {
  byte[] encode() {
    return Codec.message(
        out -> {
          Codec.write(out, newest);
          out.writeBoolean(incomplete);
        });
  }

  static SnapshotResult decode(byte[] response) throws IOException {
    DataInput in = Codec.fields(response);
    Generation newest = Codec.generation(in);
    try {
      return new SnapshotResult(newest, in.readBoolean());
    } catch (EOFException e) {
      // Release 1.0.0 sends only the generation.
      return new SnapshotResult(newest, /* incomplete= */ false);
    }
  }
}
