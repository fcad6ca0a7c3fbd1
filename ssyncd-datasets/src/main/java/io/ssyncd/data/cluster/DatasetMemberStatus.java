package io.ssyncd.data.cluster;

import io.ssyncd.session.Bytes;
import java.io.DataInput;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The dataset status that a balancer sends to the other members outside the Raft log.
 *
 * <p>The message consists of the format version (u8), the transfer port (u16), the number of
 * datasets (u8), and a name and two status bytes for each dataset.
 *
 * <ul>
 *   <li>The first byte is 0 for a replica, 1 for the writable copy, and 2 for a writable copy with
 *       unreplicated mounts or subvolumes.
 *   <li>The second byte is 0 if replication works, 1 if it fails, and 2 if it fails and the member
 *       has no complete snapshot.
 * </ul>
 */
record DatasetMemberStatus(int port, SortedMap<String, LocalCopyState> stateByDatasetName) {
  /**
   * The state of one dataset, as a member reports it to the other members.
   *
   * @param writable whether the dataset is writable on the member
   * @param failing whether the member's last replication cycle failed
   * @param failingAndHasNoSnapshot whether that cycle failed and the member has no complete
   *     snapshot on disk
   * @param hasUnreplicatedPaths whether the dataset is writable on the member and has nested
   *     subvolumes or mounts that are not replicated
   */
  record LocalCopyState(
      boolean writable,
      boolean failing,
      boolean failingAndHasNoSnapshot,
      boolean hasUnreplicatedPaths) {}

  Bytes encode() {
    return Bytes.of(
        DatasetCodec.encodeWithFormatByte(
            out -> {
              out.writeShort(port);
              out.writeByte(stateByDatasetName.size());
              for (Map.Entry<String, LocalCopyState> set : stateByDatasetName.entrySet()) {
                out.writeUTF(set.getKey());
                out.writeByte(
                    set.getValue().hasUnreplicatedPaths() ? 2 : set.getValue().writable() ? 1 : 0);
                out.writeByte(
                    set.getValue().failingAndHasNoSnapshot()
                        ? 2
                        : set.getValue().failing() ? 1 : 0);
              }
            }));
  }

  /** Decodes a status message. Returns an empty result if this release cannot read it. */
  static Optional<DatasetMemberStatus> decode(Bytes bytes) {
    try {
      DataInput in = DatasetCodec.openMessageForReading(bytes.toArray());
      DatasetMemberStatus status = new DatasetMemberStatus(in.readUnsignedShort(), new TreeMap<>());
      for (int left = in.readUnsignedByte(); left > 0; left--) {
        String set = in.readUTF();
        int live = in.readUnsignedByte();
        int trouble = in.readUnsignedByte();
        status.stateByDatasetName.put(
            set, new LocalCopyState(live > 0, trouble > 0, trouble == 2, live == 2));
      }
      return Optional.of(status);
    } catch (IOException e) {
      return Optional.empty();
    }
  }
}
