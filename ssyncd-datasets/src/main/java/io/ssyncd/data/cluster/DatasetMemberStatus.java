package io.ssyncd.data.cluster;

import io.ssyncd.session.Bytes;
import java.io.DataInput;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The status message that a balancer sends to the other members outside the Raft log. The format is
 * {@code format u8 | port u16 | n u8, (set | live u8 | trouble u8)[n]}. Trouble is 1 for failing,
 * and 2 for failing without a complete generation. Live is 2 for a live dataset with unreplicated
 * parts, which release 1.0.0 reads as live.
 */
record DatasetMemberStatus(int port, SortedMap<String, State> sets) {
  /**
   * The state of one dataset on the reporting member.
   *
   * @param failing whether the last replication cycle failed
   * @param empty whether that cycle also found no complete generation, regardless of the catalogue
   * @param incomplete whether the dataset is live and has subvolumes or mounts that are not
   *     replicated
   */
  record State(boolean live, boolean failing, boolean empty, boolean incomplete) {}

  Bytes encode() {
    return Bytes.of(
        DatasetCodec.encodeMessage(
            out -> {
              out.writeShort(port);
              out.writeByte(sets.size());
              for (Map.Entry<String, State> set : sets.entrySet()) {
                out.writeUTF(set.getKey());
                out.writeByte(set.getValue().incomplete() ? 2 : set.getValue().live() ? 1 : 0);
                out.writeByte(set.getValue().empty() ? 2 : set.getValue().failing() ? 1 : 0);
              }
            }));
  }

  /** Decodes a status message. Returns an empty result if this release cannot read it. */
  static Optional<DatasetMemberStatus> decode(Bytes bytes) {
    try {
      DataInput in = DatasetCodec.openMessage(bytes.toArray());
      DatasetMemberStatus notice = new DatasetMemberStatus(in.readUnsignedShort(), new TreeMap<>());
      for (int left = in.readUnsignedByte(); left > 0; left--) {
        String set = in.readUTF();
        int live = in.readUnsignedByte();
        int trouble = in.readUnsignedByte();
        notice.sets.put(set, new State(live > 0, trouble > 0, trouble == 2, live == 2));
      }
      return Optional.of(notice);
    } catch (IOException e) {
      return Optional.empty();
    }
  }
}
