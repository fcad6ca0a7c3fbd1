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
 * u8 | trouble u8)[n]}, where trouble is 1 for failing, and 2 for that and empty. Live is 2 for a
 * set that is live and incomplete, which release 1.0.0 reads as live.
 */
record Notice(int port, SortedMap<String, State> sets) {
  /**
   * How a set stands there.
   *
   * @param failing whether its last step failed
   * @param empty whether that step also found no whole generation, whatever the log has of it
   * @param incomplete whether it is live and has subvolumes or mounts that are not replicated
   */
  record State(boolean live, boolean failing, boolean empty, boolean incomplete) {}

  Bytes encode() {
    return Bytes.of(
        Codec.message(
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

  /** Empty for what this release cannot read: that member has told nothing. */
  static Optional<Notice> decode(Bytes bytes) {
    try {
      DataInput in = Codec.fields(bytes.toArray());
      Notice notice = new Notice(in.readUnsignedShort(), new TreeMap<>());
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
