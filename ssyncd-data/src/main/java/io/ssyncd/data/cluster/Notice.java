package io.ssyncd.data.cluster;

import io.ssyncd.session.Bytes;
import java.io.DataInput;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * What a balancer tells the others beside the log: {@code format u8 | port u16 | n u8, (set | live
 * u8 | failing u8)[n]}.
 */
record Notice(int port, SortedMap<String, State> sets) {
  /** Whether a set is live there, and whether its last step failed. */
  record State(boolean live, boolean failing) {}

  Bytes encode() {
    return Bytes.of(
        Codec.message(
            out -> {
              out.writeShort(port);
              out.writeByte(sets.size());
              for (Map.Entry<String, State> set : sets.entrySet()) {
                out.writeUTF(set.getKey());
                out.writeBoolean(set.getValue().live());
                out.writeBoolean(set.getValue().failing());
              }
            }));
  }

  /** Empty for what this release cannot read: that member has told nothing. */
  static Optional<Notice> decode(Bytes bytes) {
    try {
      DataInput in = Codec.fields(bytes.toArray());
      Notice notice = new Notice(in.readUnsignedShort(), new TreeMap<>());
      for (int left = in.readUnsignedByte(); left > 0; left--) {
        notice.sets.put(in.readUTF(), new State(in.readBoolean(), in.readBoolean()));
      }
      return Optional.of(notice);
    } catch (IOException e) {
      return Optional.empty();
    }
  }
}
