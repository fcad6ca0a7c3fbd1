package io.ssyncd.haproxy.reconcile;

import io.ssyncd.haproxy.peers.DataType;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.session.OpaqueKey;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Finds the base of an update that may have crossed one of ssyncd's writes. HAProxy reports whole
 * entries, so until a barrier confirms a write, an update can descend from any version since the
 * last confirmed one. Has no clock and does no I/O. Guarded by the connection's lock.
 */
public final class RecentWrites {
  /**
   * Beyond this many keys, only writes that change a decision are recorded, up to twice as many.
   */
  public static final int MAX_KEYS = 65_536;

  private static final int MAX_VERSIONS = 4;

  /**
   * @param versions those that HAProxy may still report, oldest first; empty if it had no entry
   */
  private record Unconfirmed(long barrier, List<StickEntry> versions) {}

  private final Map<OpaqueKey, Unconfirmed> writes = new LinkedHashMap<>();
  private long barriersPassed;
  private long unrecordedBarrier;
  private volatile int size;
  private final AtomicLong overflows = new AtomicLong();

  public void onBarrierPassed(long barrier) {
    barriersPassed = barrier;
    for (Iterator<Unconfirmed> each = writes.values().iterator();
        each.hasNext() && each.next().barrier() <= barrier; ) {
      each.remove();
    }
    size = writes.size();
  }

  /**
   * @param replaced the version that HAProxy had, if any
   * @param barrier the barrier that will confirm the write
   */
  public void onWrite(@Nullable StickEntry replaced, StickEntry written, long barrier) {
    Unconfirmed earlier = writes.remove(written.key());
    boolean decides = replaced != null && !replaced.hasSameDecisionsAs(written);
    if (earlier == null && writes.size() >= (decides ? 2 * MAX_KEYS : MAX_KEYS)) {
      overflows.incrementAndGet();
      onUnrecordedWrite(barrier);
      return;
    }
    List<StickEntry> versions = List.of();
    if (replaced != null) {
      versions = new ArrayList<>(earlier == null ? List.of() : earlier.versions());
      if (earlier != null && versions.isEmpty()) {
        versions.add(StickEntry.blank(written.key(), written.layout(), written.usedMs()));
      }
      if (versions.size() == MAX_VERSIONS) {
        versions.remove(1);
      }
      versions.add(replaced);
    }
    writes.put(written.key(), new Unconfirmed(barrier, versions));
  }

  /** Handles the addition of an entry that is not worth a record, as in a refill. */
  public void onUnrecordedWrite(long barrier) {
    unrecordedBarrier = barrier;
  }

  /** Returns whether HAProxy may have sent an update of this key before it read a write. */
  public boolean mayHaveCrossed(OpaqueKey key) {
    return writes.containsKey(key);
  }

  /**
   * Returns the base of an update. Each value and the server come from the version that explains
   * them best, so that only what no version had counts as a change.
   *
   * @param current the mirrored entry
   */
  public Base baseOf(StickEntry update, LocalEntry current) {
    StickEntry last = current.entry();
    Base plain = Base.kept(last, current.isCopy());
    Unconfirmed write = writes.get(update.key());
    if (write == null) {
      return unrecordedBarrier > barriersPassed && current.origin() == LocalEntry.Origin.SENT
          ? plain.maybeRecreated()
          : plain;
    }
    if (write.versions().isEmpty()) {
      return plain.maybeRecreated();
    }
    long[] values = last.values.clone();
    StickEntry server = last;
    for (StickEntry version : write.versions()) {
      server = version.server().equals(update.server()) ? version : server;
      for (TableLayout.Field field : update.layout().fields) {
        for (int i = field.offset(); i < field.end(); i += field.type().width()) {
          int count = field.type().isRate() ? i + 1 : i;
          if (explainsBetter(
              field.type(), version.values[count], values[count], update.values[count])) {
            System.arraycopy(version.values, i, values, i, field.type().width());
          }
        }
      }
    }
    return Base.kept(last.withValues(values, new long[0]).withServerOf(server), current.isCopy());
  }

  /** A count descends from the highest earlier one that does not exceed it. */
  private static boolean explainsBetter(DataType type, long candidate, long best, long value) {
    return type.isTag()
        ? candidate == value
        : best > value ? candidate < best : candidate > best && candidate <= value;
  }

  /** Thread-safe. */
  public NodeStatus.QueueStatus queueStatus() {
    return new NodeStatus.QueueStatus(
        "haproxy unconfirmed writes", size, 2 * MAX_KEYS, overflows.get());
  }
}
