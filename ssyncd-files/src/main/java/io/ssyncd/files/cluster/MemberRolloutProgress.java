package io.ssyncd.files.cluster;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;

/**
 * A member's progress in a slow operation on a file set version, such as staging or reloading. The
 * leader polls this value.
 *
 * @param version the version being processed
 * @param completedWorkUnits a counter that grows as the operation advances. The leader keeps
 *     waiting for the member as long as it grows
 * @param reason why the member refused the version or why its last attempt failed; otherwise empty
 */
record MemberRolloutProgress(long version, StepState state, int completedWorkUnits, String reason) {
  MemberRolloutProgress {
    reason = FileSetLogEntry.truncate(reason);
  }

  static final MemberRolloutProgress NONE = new MemberRolloutProgress(0, StepState.READY, 0, "");

  enum StepState {
    WORKING,
    READY,
    REFUSED
  }

  static MemberRolloutProgress ofRunningStep(long version, int completedWorkUnits, String reason) {
    return new MemberRolloutProgress(version, StepState.WORKING, completedWorkUnits, reason);
  }

  static MemberRolloutProgress ofCompletedStep(long version) {
    return new MemberRolloutProgress(version, StepState.READY, 0, "");
  }

  static MemberRolloutProgress ofRefusedStep(long version, String reason) {
    return new MemberRolloutProgress(version, StepState.REFUSED, 0, reason);
  }

  boolean isReady(long expectedVersion) {
    return version == expectedVersion && state == StepState.READY;
  }

  boolean isRefused(long expectedVersion) {
    return version == expectedVersion && state == StepState.REFUSED;
  }

  void write(DataOutputStream out) throws IOException {
    out.writeLong(version);
    out.writeByte(state.ordinal());
    out.writeInt(completedWorkUnits);
    out.writeUTF(reason);
  }

  static MemberRolloutProgress read(DataInputStream in) throws IOException {
    long version = in.readLong();
    int state = in.readUnsignedByte();
    if (state >= StepState.values().length) {
      throw new IOException(
          "a member reported its file set progress with the unknown state code " + state);
    }
    return new MemberRolloutProgress(
        version, StepState.values()[state], in.readInt(), in.readUTF());
  }
}
