package io.ssyncd.node.feed;

import io.ssyncd.node.Figure;
import io.ssyncd.node.HostClock;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.StandbyIntake;
import io.ssyncd.node.vip.VipWatch;
import io.ssyncd.session.SessionRecord;
import java.time.Duration;
import java.util.List;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Decides when a feed's source runs in standby mode. A proxy sends events, so it is in standby
 * whenever it is not ingesting. Other sources poll, so they are in standby only while this host
 * holds the VIP, and for a short time after it held the VIP or ingested.
 *
 * <p>Changed on the node's thread; the queries are for any thread.
 */
public final class Standby {
  /** Covers the time until the node notices the VIP, which it polls twice a second. */
  private static final Duration LOOK_BACK = Duration.ofMillis(1500);

  /** Covers a handover, and one more listing of a large kernel table after the last packet. */
  private static final Duration LINGER = Duration.ofSeconds(15);

  /** Where the records of one feed wait for the leader. Thread-safe. */
  public interface Queue extends StandbyIntake {
    /** Takes a record that this node collected as the leader and may not have committed. */
    void requeue(SessionRecord record);

    /** False if the last records were discarded for lack of the VIP, or refused by the leader. */
    boolean isForwarding();

    /** Returns the number of records that the leader has not acknowledged. */
    int unacknowledged();

    List<Figure> figures();
  }

  private enum Mode {
    STOPPED,
    STANDBY,
    INGESTING
  }

  private final LocalFeed local;
  private volatile @Nullable Queue queue;
  private Mode mode = Mode.STOPPED;
  private LongSupplier unwrittenMerges = () -> 0;
  private long lastDrainedNanos = System.nanoTime();
  private boolean vipKnown;

  /** Since when the source has run without a break, in either mode; by the clock of its records. */
  private long sinceMs;

  private long neededUntilNanos = System.nanoTime();

  Standby(LocalFeed local) {
    this.local = local;
  }

  /** Connects a source that supports standby mode. Others never leave the 1.0.0 contract. */
  public void attach(Queue to) {
    queue = to;
  }

  /** Starts or stops standby mode; to be called several times a second. */
  public void tick(VipWatch vip) {
    vipKnown = vip.isKnown();
    Queue to = queue;
    if (to == null || mode == Mode.INGESTING) {
      return;
    }
    long now = System.nanoTime();
    if (vip.holds() || vip.becameMasterWithin(LOOK_BACK) || local.feed().kind().isProxy()) {
      neededUntilNanos = now + LINGER.toNanos();
    }
    boolean needed = now - neededUntilNanos < 0;
    if (needed && mode == Mode.STOPPED) {
      start(to);
    } else if (!needed && mode == Mode.STANDBY) {
      mode = Mode.STOPPED;
      local.tell(end -> end.source().stop());
    }
  }

  /** Sets the count of merged records that the leader of this term has yet to write. */
  void countUnwrittenMerges(LongSupplier count) {
    unwrittenMerges = count;
  }

  /**
   * Returns how many records are waiting to be forwarded or, on the leader, to be written. It is 0
   * if there were none at some call within the last {@link Readiness#MAX_DELAY}.
   */
  public long overdue(long nowNanos) {
    Queue to = queue;
    long records = unwrittenMerges.getAsLong() + (to == null ? 0 : to.unacknowledged());
    if (records == 0) {
      lastDrainedNanos = nowNanos;
    }
    return nowNanos - lastDrainedNanos > Readiness.MAX_DELAY.toNanos() ? records : 0;
  }

  /** Whether the VIP's location was known at the last tick. For the node's thread only. */
  boolean isVipKnown() {
    return vipKnown;
  }

  void ingestStarted() {
    enter(Mode.INGESTING);
  }

  /** Switches the source to standby mode if it supports that, and otherwise stops it. */
  void ingestStopped() {
    Queue to = queue;
    if (to == null) {
      mode = Mode.STOPPED;
      local.tell(end -> end.source().stop());
    } else {
      neededUntilNanos = System.nanoTime() + LINGER.toNanos();
      start(to);
    }
  }

  private void start(Queue to) {
    enter(Mode.STANDBY);
    local.tell(end -> end.source().startStandby(to, sinceMs));
  }

  private void enter(Mode next) {
    if (mode == Mode.STOPPED) {
      HostClock clock = HostClock.system();
      long nowMs = local.feed().kind().isProxy() ? clock.clusterMillis() : clock.millis();
      sinceMs = nowMs - LOOK_BACK.toMillis();
    }
    mode = next;
  }

  /** Whether sessions that are made here reach the cluster while this node does not ingest. */
  boolean isSupported() {
    return queue != null;
  }

  void requeue(SessionRecord record) {
    Queue to = queue;
    if (to != null) {
      to.requeue(record);
    }
  }

  boolean isForwarding() {
    Queue to = queue;
    return to != null && to.isForwarding();
  }

  List<Figure> figures() {
    Queue to = queue;
    return to == null ? List.of() : to.figures();
  }
}
