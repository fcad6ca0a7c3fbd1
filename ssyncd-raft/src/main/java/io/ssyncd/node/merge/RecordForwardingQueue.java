package io.ssyncd.node.merge;

import io.ssyncd.node.Figure;
import io.ssyncd.node.HostClock;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.feed.LocalChangeForwardingSwitch;
import io.ssyncd.node.feed.LocalFeed;
import io.ssyncd.session.Kind;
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
 * Queues the records of one farm or record kind for forwarding to the leader. Timestamps use this
 * host's clock. Thread-safe.
 *
 * <p>A record passes through two queues:
 *
 * <ul>
 *   <li>{@code collected} holds new records until they may be sent. A kernel record may be sent
 *       immediately. A Pound session may be sent only if it was used while this host held the VIP,
 *       which excludes the sessions that health checks create on a standby.
 *   <li>{@code pending} then holds each record until a leader acknowledges it.
 * </ul>
 */
final class RecordForwardingQueue implements LocalChangeForwardingSwitch.ForwardingQueue {
  /**
   * How long a new local session is kept while this host does not appear to hold the VIP. Clients
   * can arrive before ssyncd notices the VIP. If the VIP is not detected in this time, the session
   * is discarded instead of forwarded to the leader.
   */
  private static final Duration VIP_DETECTION_TIMEOUT = Duration.ofSeconds(3);

  /**
   * Sessions that were used up to this long after the VIP left this host are still forwarded,
   * because the proxy still serves packets that had already arrived.
   */
  private static final Duration VIP_SLACK = Duration.ofMillis(250);

  private static final Logger log = LoggerFactory.getLogger(RecordForwardingQueue.class);

  private final LocalFeed local;
  private final TableView table;
  private final BooleanSupplier readsLabels;
  private final Runnable wake;
  private final CoalescingRecordQueue collected =
      new CoalescingRecordQueue(CoalescingRecordQueue.MAX_KEYS);
  private final CoalescingRecordQueue pending =
      new CoalescingRecordQueue(CoalescingRecordQueue.MAX_KEYS);
  private final AtomicLong forwarded = new AtomicLong();
  private final AtomicLong withoutVip = new AtomicLong();
  private final AtomicBoolean overflowing = new AtomicBoolean();
  private volatile boolean forwarding;

  /**
   * Creates an empty queue.
   *
   * @param table the replicated state, with timestamps converted to this host's clock
   * @param readsLabels whether all members support stable Pound service IDs in session keys
   * @param wake triggers forwarding to the leader. The thread that reads Pound or the kernel calls
   *     it after queuing each record.
   */
  RecordForwardingQueue(
      LocalFeed local, TableView table, BooleanSupplier readsLabels, Runnable wake) {
    this.local = local;
    this.table = table;
    this.readsLabels = readsLabels;
    this.wake = wake;
  }

  @Override
  public void offer(SessionRecord record) {
    warnOnceIfSendQueueIsFull(collected.put(record));
    wake.run();
  }

  @Override
  public void requeueForNextLeader(SessionRecord record) {
    warnOnceIfSendQueueIsFull(pending.putIfNewer(record));
    wake.run();
  }

  private void warnOnceIfSendQueueIsFull(boolean wasRecordQueued) {
    if (!wasRecordQueued && overflowing.compareAndSet(false, true)) {
      log.warn(
          "{}: The queue of sessions to forward to the leader is full. Further sessions are not"
              + " replicated until their client sends another request or this member becomes"
              + " leader.",
          local.feed());
    }
  }

  /**
   * Moves newly collected records to the queue that is sent to the leader. Records that are no
   * newer than their replicated version are discarded.
   *
   * <p>Kernel records move immediately. A Pound session moves only if it was used while this host
   * held the VIP. Other sessions wait up to {@link #VIP_DETECTION_TIMEOUT} in case the VIP has just
   * arrived, and are then discarded.
   *
   * @param timeSinceVipLeft the time since this host last held the VIP; zero while this host holds
   *     the VIP or the VIP's location is unknown
   * @return whether some records are still waiting for the VIP to be detected on this host
   */
  boolean enqueueEligibleRecords(Duration timeSinceVipLeft) {
    long nowMs = nowMs();
    // Forward xt_recent and nftables records even after the VIP has left this host. Clients with a
    // stale ARP entry still reach this host's NAT rules, so these records belong to real clients.
    // No time limit is needed here, because this member stops polling the kernel tables soon after
    // the VIP has left.
    boolean allCount = timeSinceVipLeft.isZero() || !local.feed().kind().isHeldByProcess();
    long vipUntilMs =
        allCount ? Long.MAX_VALUE : nowMs - timeSinceVipLeft.minus(VIP_SLACK).toMillis();
    for (SessionRecord record : collected.removeMatching(each -> each.usedMs() <= vipUntilMs)) {
      SessionRecord held = table.get(record.key());
      if (held == null) {
        warnOnceIfSendQueueIsFull(pending.put(record));
      } else if (record.usedMs() > held.usedMs()) {
        warnOnceIfSendQueueIsFull(
            pending.put(record.sameTarget(held) ? record : resolveBackendConflict(record, held)));
      }
    }
    long limit = VIP_DETECTION_TIMEOUT.toMillis();
    int discarded =
        collected.removeMatching(each -> Math.abs(nowMs - each.usedMs()) > limit).size();
    if (discarded > 0) {
      withoutVip.addAndGet(discarded);
      forwarding = false;
    }
    return collected.size() > 0;
  }

  /**
   * Returns the current time, comparable with the timestamps of this queue's records. Pound
   * sessions use the cluster time, and kernel records use this host's clock.
   */
  private long nowMs() {
    HostClock clock = HostClock.system();
    Kind kind = local.feed().kind();
    return kind.isProxy()
        ? clock.clusterTimeMillis()
        : clock.millis() + (kind.hasMonotonicTimestamps() ? clock.behindMillis() : 0);
  }

  private SessionRecord resolveBackendConflict(
      SessionRecord record, SessionRecord replicatedRecord) {
    return local.queryEndpoint(
        end -> end.source().resolveBackendConflict(record, replicatedRecord), record);
  }

  CoalescingRecordQueue recordsAwaitingAcknowledgement() {
    return pending;
  }

  /** Records that the leader refused a forwarding request or did not respond. */
  void onForwardingFailed() {
    forwarding = false;
  }

  void onAcknowledged(List<SessionRecord> records) {
    forwarding = true;
    records.forEach(pending::removeIfUnchanged);
    forwarded.addAndGet(records.size());
    if (pending.size() == 0) {
      overflowing.set(false);
    }
  }

  @Override
  public TableView replicatedState() {
    return table;
  }

  @Override
  public boolean allMembersSupportPoundServiceLabels() {
    return readsLabels.getAsBoolean();
  }

  @Override
  public boolean isForwarding() {
    return forwarding;
  }

  @Override
  public int unacknowledgedCount() {
    return pending.size();
  }

  @Override
  public List<Figure> metrics() {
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
        CoalescingRecordQueue.MAX_KEYS,
        collected.overflowCount() + pending.overflowCount());
  }
}
