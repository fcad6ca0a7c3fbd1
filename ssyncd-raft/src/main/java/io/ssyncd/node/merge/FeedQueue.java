package io.ssyncd.node.merge;

import io.ssyncd.node.Figure;
import io.ssyncd.node.HostClock;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.feed.LocalFeed;
import io.ssyncd.node.feed.Standby;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The records of one feed on their way to the leader, in this host's time. A record is first
 * <em>collected</em>. It becomes <em>pending</em> at once or, for a proxy, when it is known that
 * the VIP was here. It stays so until a leader acknowledges it. Thread-safe.
 */
final class FeedQueue implements Standby.Queue {
  /** How long a collected record waits for the node to notice that the VIP has arrived. */
  private static final Duration VIP_NOTICE = Duration.ofSeconds(3);

  /** Packets that were queued when the VIP left are still served. */
  private static final Duration VIP_SLACK = Duration.ofMillis(250);

  private static final Logger log = LoggerFactory.getLogger(FeedQueue.class);

  private final LocalFeed local;
  private final TableView table;
  private final BooleanSupplier readsLabels;
  private final Runnable wake;
  private final Outbox collected = new Outbox(Outbox.MAX_KEYS);
  private final Outbox pending = new Outbox(Outbox.MAX_KEYS);
  private final AtomicLong forwarded = new AtomicLong();
  private final AtomicLong withoutVip = new AtomicLong();
  private final AtomicBoolean overflowing = new AtomicBoolean();
  private volatile boolean forwarding;

  /**
   * @param table in this host's time
   * @param wake called on the source's thread after each record
   */
  FeedQueue(LocalFeed local, TableView table, BooleanSupplier readsLabels, Runnable wake) {
    this.local = local;
    this.table = table;
    this.readsLabels = readsLabels;
    this.wake = wake;
  }

  @Override
  public void offer(SessionRecord record) {
    warnUnless(collected.put(record));
    wake.run();
  }

  @Override
  public void requeue(SessionRecord record) {
    warnUnless(pending.putIfNewer(record));
    wake.run();
  }

  private void warnUnless(boolean queued) {
    if (!queued && overflowing.compareAndSet(false, true)) {
      log.warn(
          "{}: The queue of sessions to forward to the leader is full. Further sessions are not"
              + " replicated until their client sends another request or this member becomes"
              + " leader.",
          local.feed());
    }
  }

  /**
   * Moves collected records on, or discards them.
   *
   * @param vipGone the time since this host last held the VIP; zero while it does, or may
   * @return whether records are left that wait for the VIP
   */
  boolean screen(Duration vipGone) {
    long nowMs = nowMs();
    // NAT rules also serve clients whose ARP entry still names this host after the VIP has left.
    // Kernel tables are read only for a short time after that, so all their records count.
    boolean allCount = vipGone.isZero() || !local.feed().kind().isProxy();
    long vipUntilMs = allCount ? Long.MAX_VALUE : nowMs - vipGone.minus(VIP_SLACK).toMillis();
    for (SessionRecord record : collected.take(each -> each.usedMs() <= vipUntilMs)) {
      SessionRecord held = table.get(record.key());
      if (held == null) {
        warnUnless(pending.put(record));
      } else if (record.usedMs() > held.usedMs()) {
        warnUnless(pending.put(record.sameTarget(held) ? record : reconcile(record, held)));
      }
    }
    long limit = VIP_NOTICE.toMillis();
    int discarded = collected.take(each -> Math.abs(nowMs - each.usedMs()) > limit).size();
    if (discarded > 0) {
      withoutVip.addAndGet(discarded);
      forwarding = false;
    }
    return collected.size() > 0;
  }

  /** The present by the clock that stamps this feed's records. */
  private long nowMs() {
    HostClock clock = HostClock.system();
    return local.feed().kind().isProxy() ? clock.clusterMillis() : clock.millis();
  }

  private SessionRecord reconcile(SessionRecord record, SessionRecord held) {
    return local.ask(end -> end.source().reconcile(record, held), record);
  }

  Outbox pending() {
    return pending;
  }

  /** The leader did not take a request. */
  void refused() {
    forwarding = false;
  }

  void acknowledged(List<SessionRecord> records) {
    forwarding = true;
    records.forEach(pending::remove);
    forwarded.addAndGet(records.size());
    if (pending.size() == 0) {
      overflowing.set(false);
    }
  }

  @Override
  public TableView table() {
    return table;
  }

  @Override
  public boolean readsLabels() {
    return readsLabels.getAsBoolean();
  }

  @Override
  public boolean isForwarding() {
    return forwarding;
  }

  @Override
  public int unacknowledged() {
    return pending.size();
  }

  @Override
  public List<Figure> figures() {
    return List.of(
        Figure.counter(
            "sessions_forwarded",
            "Sessions that this member forwarded to the leader, and that the leader accepted.",
            forwarded.get()),
        Figure.counter(
            "sessions_without_vip",
            "Sessions that were not forwarded because the VIP was on another host.",
            withoutVip.get()));
  }

  NodeStatus.QueueStatus status() {
    return new NodeStatus.QueueStatus(
        "forward " + local.feed(),
        pending.size(),
        Outbox.MAX_KEYS,
        collected.overflows() + pending.overflows());
  }
}
