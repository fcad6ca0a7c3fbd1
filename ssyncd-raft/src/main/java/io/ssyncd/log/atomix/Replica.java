package io.ssyncd.log.atomix;

import io.atomix.storage.buffer.BufferInput;
import io.atomix.storage.buffer.BufferOutput;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.StateMachine;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Connects Atomix's service callbacks to the {@link StateMachine} and the member list. All methods
 * except {@link Moment#writeTo} run on the state machine's thread. Any failure halts the member and
 * is thrown as {@link Halt.HaltedError}.
 */
final class Replica {
  private final StateMachine machine;
  private final AppliedIndex applied;
  private final Membership membership;
  private final Halt halt;
  private boolean putOff;
  private @Nullable Moment last;

  Replica(StateMachine machine, AppliedIndex applied, Membership membership, Halt halt) {
    this.machine = machine;
    this.applied = applied;
    this.membership = membership;
    this.halt = halt;
  }

  /** Applies a committed entry, and returns the outcome's code as a single byte. */
  byte[] apply(long index, long atMs, byte[] entry) {
    halt.check();
    try {
      Outcome outcome = machine.apply(index, atMs, entry);
      applied.reached(index);
      return new byte[] {(byte) outcome.code()};
    } catch (Throwable cause) {
      throw halt.now(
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
  byte[] changeMembers(long index, byte[] change) {
    halt.check();
    try {
      membership.apply(index, change);
      return new byte[0];
    } catch (Throwable cause) {
      throw halt.now(
          "cannot apply the membership change in log entry "
              + index
              + " ("
              + cause
              + "); this member stops so that its member list does not diverge",
          cause);
    }
  }

  /** Returns the encoded last applied index, for which a read barrier must wait. */
  byte[] lastIndex() {
    halt.check();
    return ByteBuffer.allocate(Long.BYTES).putLong(applied.get()).array();
  }

  /**
   * Writes a snapshot synchronously, as Atomix requests when the disk is almost full. During {@link
   * #later}, it only captures the state.
   */
  void backup(BufferOutput<?> to) {
    halt.check();
    Moment now = new Moment();
    if (putOff) {
      last = now;
    } else {
      now.writeTo(to);
    }
  }

  /**
   * Captures the state without writing it, so that another thread can append it to Atomix's
   * snapshot header.
   *
   * @param snapshot makes Atomix take a snapshot on the state machine's thread
   */
  Moment later(Runnable snapshot) {
    putOff = true;
    try {
      snapshot.run();
      return Objects.requireNonNull(last);
    } finally {
      putOff = false;
      last = null;
    }
  }

  /** A point-in-time copy of the member list and the state machine's state. */
  final class Moment {
    private final long index = applied.get();
    private final byte[] roster = membership.roster().encode();
    private final StateMachine.Snapshot table;

    private Moment() {
      try {
        table = machine.takeSnapshot();
      } catch (Throwable cause) {
        throw failed(cause);
      }
    }

    /** Writes the captured state as a snapshot. May be called from any thread. */
    void writeTo(BufferOutput<?> to) {
      halt.check();
      try {
        SnapshotFrame.writeHeader(to, index);
        // Close this writer only on success, because closing writes the marker that declares the
        // snapshot complete.
        SnapshotFrame.Writer out = new SnapshotFrame.Writer(to);
        DataOutputStream head = new DataOutputStream(out);
        head.writeInt(roster.length);
        head.write(roster);
        table.writeTo(out);
        out.close();
      } catch (Throwable cause) {
        throw failed(cause);
      }
    }

    private Halt.HaltedError failed(Throwable cause) {
      return halt.now(
          "cannot write the snapshot at index "
              + index
              + " ("
              + cause
              + "); this member stops so that it does not keep an incomplete snapshot",
          cause);
    }
  }

  void restore(BufferInput<?> from) {
    halt.check();
    try {
      SnapshotFrame.Header header = SnapshotFrame.readHeader(from);
      SnapshotFrame.Reader in = new SnapshotFrame.Reader(from);
      Roster roster = header.hasMembers() ? readRoster(in) : null;
      machine.readSnapshot(in);
      in.drain();
      if (roster != null) {
        membership.adopt(roster);
      }
      applied.reached(header.lastIndex());
    } catch (Throwable cause) {
      throw halt.now(
          "cannot read the snapshot ("
              + cause
              + "), so this member stops; if the other members are in sync, let it rejoin with an"
              + " empty log, as docs/operations/membership.md describes",
          cause);
    }
  }

  private static Roster readRoster(InputStream in) throws IOException {
    DataInputStream head = new DataInputStream(in);
    int length = head.readInt();
    if (length < 0 || length > Roster.MAX_BYTES) {
      throw new IOException(
          "the snapshot's member list has an invalid length of " + length + " bytes");
    }
    byte[] bytes = new byte[length];
    head.readFully(bytes);
    return Roster.decode(bytes);
  }
}
