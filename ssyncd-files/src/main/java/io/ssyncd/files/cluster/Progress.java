package io.ssyncd.files.cluster;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;

/**
 * A member's progress in a slow operation on a file set version, such as staging or reloading. The
 * leader polls this value.
 *
 * @param version the version being processed
 * @param done a counter of completed work; the leader keeps waiting while it grows
 * @param why the reason for a refusal or for the last failed attempt; otherwise empty
 */
record Progress(long version, State state, int done, String why) {
  Progress {
    why = Step.cut(why);
  }

  static final Progress NONE = new Progress(0, State.READY, 0, "");

  enum State {
    WORKING,
    READY,
    REFUSED
  }

  static Progress working(long version, int done, String why) {
    return new Progress(version, State.WORKING, done, why);
  }

  static Progress ready(long version) {
    return new Progress(version, State.READY, 0, "");
  }

  static Progress refused(long version, String why) {
    return new Progress(version, State.REFUSED, 0, why);
  }

  boolean is(long of, State in) {
    return version == of && state == in;
  }

  void write(DataOutputStream out) throws IOException {
    out.writeLong(version);
    out.writeByte(state.ordinal());
    out.writeInt(done);
    out.writeUTF(why);
  }

  static Progress read(DataInputStream in) throws IOException {
    long version = in.readLong();
    int state = in.readUnsignedByte();
    if (state >= State.values().length) {
      throw new IOException(
          "a member reported its file set progress with the unknown state code " + state);
    }
    return new Progress(version, State.values()[state], in.readInt(), in.readUTF());
  }
}
