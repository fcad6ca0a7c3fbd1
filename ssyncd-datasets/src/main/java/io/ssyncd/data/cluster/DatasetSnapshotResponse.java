package io.ssyncd.data.cluster;

import io.ssyncd.data.Generation;
import java.io.DataInput;
import java.io.IOException;

/**
 * The leader's response to a request to take a snapshot of a dataset.
 *
 * @param newest the snapshot generation that equals the current content of the dataset
 * @param hasUnreplicatedMountsOrSubvolumes whether the dataset has nested mounts or subvolumes that
 *     the snapshot lacks
 */
record DatasetSnapshotResponse(Generation newest, boolean hasUnreplicatedMountsOrSubvolumes) {
  byte[] encode() {
    return DatasetCodec.encodeWithFormatByte(
        out -> {
          DatasetCodec.write(out, newest);
          out.writeBoolean(hasUnreplicatedMountsOrSubvolumes);
        });
  }

  static DatasetSnapshotResponse decode(byte[] response) throws IOException {
    DataInput in = DatasetCodec.openMessageForReading(response);
    return new DatasetSnapshotResponse(DatasetCodec.readGeneration(in), in.readBoolean());
  }
}
