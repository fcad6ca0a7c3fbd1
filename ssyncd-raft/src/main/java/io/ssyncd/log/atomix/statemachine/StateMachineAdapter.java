package io.ssyncd.log.atomix.statemachine;

import io.atomix.primitive.PrimitiveType;
import io.atomix.primitive.operation.OperationId;
import io.atomix.primitive.service.AbstractPrimitiveService;
import io.atomix.primitive.service.BackupInput;
import io.atomix.primitive.service.BackupOutput;
import io.atomix.primitive.service.PrimitiveService;
import io.atomix.primitive.service.ServiceExecutor;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.StateMachine;
import io.ssyncd.log.atomix.base.AppliedIndexTracker;
import io.ssyncd.log.atomix.base.FatalErrorHandler;
import io.ssyncd.log.atomix.codec.CommitCodec;
import io.ssyncd.log.atomix.roster.MemberList;
import io.ssyncd.log.atomix.roster.MemberListChange;
import io.ssyncd.log.atomix.roster.Membership;
import io.ssyncd.log.internal.SnapshotGate;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Connects Atomix's service callbacks to the {@link StateMachine} and the member list. All methods
 * run on the state machine's thread. A failure to apply an entry halts the member and is thrown as
 * {@link FatalErrorHandler.HaltedError}.
 */
public final class StateMachineAdapter {

  /** The ID of the Atomix command that applies a log entry to ssyncd's state machine. */
  public static final OperationId APPLY = CommitCodec.APPLY;

  /**
   * The read barrier operation. It changes nothing and returns the last index applied to the state
   * machine.
   */
  public static final OperationId BARRIER = OperationId.command("b");

  /** The operation that applies a {@link MemberListChange} to the member list. */
  public static final OperationId MEMBERS = OperationId.command("m");

  private final StateMachine machine;
  private final AppliedIndexTracker applied;
  private final Membership membership;
  private final FatalErrorHandler halt;
  private volatile @Nullable Thread applyingThread;

  public StateMachineAdapter(
      StateMachine machine,
      AppliedIndexTracker applied,
      Membership membership,
      FatalErrorHandler halt) {
    this.machine = machine;
    this.applied = applied;
    this.membership = membership;
    this.halt = halt;
  }

  /** Returns whether the calling thread applied the latest entry. Any thread may call it. */
  public boolean isApplyingThread() {
    return Thread.currentThread().equals(applyingThread);
  }

  /** Returns the Atomix service. It handles raw bytes, so no record passes Atomix's serialiser. */
  PrimitiveService newService(PrimitiveType type) {
    return new AbstractPrimitiveService<Object>(type) {
      @Override
      protected void configure(ServiceExecutor executor) {
        executor.handle(
            APPLY,
            commit ->
                applyEntry(commit.index(), commit.wallClockTime().unixTimestamp(), commit.value()));
        executor.handle(MEMBERS, commit -> applyMembershipChange(commit.index(), commit.value()));
        executor.handle(BARRIER, commit -> encodeLastAppliedIndex());
      }

      @Override
      public void backup(BackupOutput output) {
        // Atomix saves and restores only its own part of a snapshot.
      }

      @Override
      public void restore(BackupInput input) {}
    };
  }

  /**
   * Applies a committed entry to the state machine. Returns one byte, the numeric code of the
   * resulting {@link Outcome}.
   */
  private byte[] applyEntry(long index, long proposedAtMs, byte[] entry) {
    halt.throwIfHalted();
    applyingThread = Thread.currentThread();
    try {
      // The state machine gets a copy, because the log may still send the entry to a follower.
      Outcome outcome = machine.apply(index, proposedAtMs, entry.clone());
      applied.advanceTo(index);
      return new byte[] {(byte) outcome.code()};
    } catch (Throwable cause) {
      throw halt.halt(
          "cannot apply log entry "
              + index
              + " of "
              + entry.length
              + " bytes ("
              + cause
              + "); this member stops so that its replicated state does not diverge",
          cause);
    }
  }

  /** Applies a committed membership change, and returns an empty result. */
  private byte[] applyMembershipChange(long index, byte[] change) {
    halt.throwIfHalted();
    try {
      membership.apply(index, change);
      return new byte[0];
    } catch (Throwable cause) {
      throw halt.halt(
          "cannot apply the membership change in log entry "
              + index
              + " ("
              + cause
              + "); this member stops so that its member list does not diverge",
          cause);
    }
  }

  /**
   * Returns the index of the last entry applied to the state machine, as eight bytes. This is the
   * response to a read barrier: the requesting member waits until it has applied that index too, so
   * that its next read is not stale (Raft paper, section 8).
   */
  private byte[] encodeLastAppliedIndex() {
    halt.throwIfHalted();
    return ByteBuffer.allocate(Long.BYTES).putLong(applied.get()).array();
  }

  /** Returns a point-in-time copy of the member list and the state, which any thread may write. */
  public StateMachine.Snapshot captureState() throws IOException {
    long index = applied.get();
    byte[] memberList = membership.memberList().encode();
    StateMachine.Snapshot state = machine.takeSnapshot();
    return to -> writeSnapshot(to, index, memberList, state);
  }

  public SnapshotGate snapshotGate() {
    return machine instanceof SnapshotGate gate ? gate : SnapshotGate.OPEN;
  }

  /** Writes a {@link SnapshotFrame} with an encoded member list and a state machine's state. */
  public static void writeSnapshot(
      OutputStream body, long index, byte[] memberList, StateMachine.Snapshot state)
      throws IOException {
    DataOutputStream to = new DataOutputStream(body);
    SnapshotFrame.writeHeader(to, index);
    // Close this writer only on success, because closing writes the marker that declares the
    // snapshot complete.
    SnapshotFrame.ChunkWriter out = new SnapshotFrame.ChunkWriter(to);
    DataOutputStream head = new DataOutputStream(out);
    head.writeInt(memberList.length);
    head.write(memberList);
    state.writeTo(out);
    out.close();
  }

  /**
   * Replaces the state with that of a {@link SnapshotFrame}. The caller must halt after a failure.
   */
  public void restoreSnapshot(DataInputStream from) throws IOException {
    long lastAppliedIndex = SnapshotFrame.readHeader(from);
    membership.replaceMemberListIfNewer(readSnapshotBody(from, machine));
    applied.advanceTo(lastAppliedIndex);
  }

  /** Loads the state that follows a snapshot's header, and returns its member list. */
  public static MemberList readSnapshotBody(DataInputStream from, StateMachine target)
      throws IOException {
    SnapshotFrame.ChunkReader in = new SnapshotFrame.ChunkReader(from);
    MemberList memberList = readMemberList(in);
    target.readSnapshot(in);
    in.skipAndVerifyRemainingBytes();
    return memberList;
  }

  private static MemberList readMemberList(InputStream in) throws IOException {
    DataInputStream head = new DataInputStream(in);
    int length = head.readInt();
    if (length < 0 || length > MemberList.MAX_BYTES) {
      throw new IOException(
          "the snapshot's member list has an invalid length of " + length + " bytes");
    }
    byte[] bytes = new byte[length];
    head.readFully(bytes);
    return MemberList.decode(bytes);
  }
}
