package io.ssyncd.node.merge;

import io.ssyncd.log.Entry;
import io.ssyncd.log.MalformedEntryException;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.StatusPart;
import io.ssyncd.node.Warning;
import io.ssyncd.node.base.NodeLoop;
import io.ssyncd.node.clock.RecordsInOwnTime;
import io.ssyncd.node.feed.LeaderFeeds;
import io.ssyncd.node.feed.LocalFeed;
import io.ssyncd.node.vip.Traffic;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableListener;
import io.ssyncd.table.TableView;
import java.time.Duration;
import java.util.List;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Both ends of the merge on one node: it forwards what the local sources collect in standby mode,
 * and as the leader it serves the requests of all members, including itself.
 */
public final class SessionMerge implements StatusPart, TableListener {
  /** Stands for the time since the VIP left a host that never held it. */
  private static final Duration NEVER = Duration.ofDays(365 * 100);

  private static final Duration VIP_LOOK_PAUSE = Duration.ofMillis(100);

  /** Records that wait for the VIP or for a leader are looked at again after this time. */
  private static final Duration RECHECK = Duration.ofMillis(20);

  /**
   * The node's threads.
   *
   * @param node owns the feeds and the term
   * @param sender screens and sends the records
   * @param watch looks for the VIP
   */
  public record Threads(NodeLoop node, NodeLoop sender, NodeLoop watch) {}

  private final String self;
  private final ReplicatedLog raft;
  private final TableView table;
  private final LongSupplier aheadMs;
  private final BooleanSupplier readsLabels;
  private final Traffic traffic;
  private final Supplier<@Nullable LeaderFeeds> leading;
  private final Threads threads;

  private final SortedMap<Feed, Forwarder> forwarders = new ConcurrentSkipListMap<>();
  private final AtomicBoolean woken = new AtomicBoolean();
  private volatile @Nullable Long vipSeenNanos;

  /** Belongs to the sender thread. */
  private boolean recheckScheduled;

  private final AtomicBoolean lookingForVip = new AtomicBoolean();

  /**
   * @param aheadMs how far the clock of the table's records is ahead of this host's
   * @param leading the feeds of this node's term, or null; called on the node's thread
   */
  public SessionMerge(
      String self,
      ReplicatedLog raft,
      TableView table,
      LongSupplier aheadMs,
      BooleanSupplier readsLabels,
      Traffic traffic,
      Supplier<@Nullable LeaderFeeds> leading,
      Threads threads) {
    this.self = self;
    this.raft = raft;
    this.table = new RecordsInOwnTime(table, aheadMs);
    this.aheadMs = aheadMs;
    this.readsLabels = readsLabels;
    this.traffic = traffic;
    this.leading = leading;
    this.threads = threads;
  }

  // ---- the node's thread ----

  public void opened(LocalFeed local) {
    if (local.source().supportsStandby()) {
      FeedQueue queue = new FeedQueue(local, table, readsLabels, this::collected);
      String name = local.feed().toString();
      forwarders.put(
          local.feed(),
          new Forwarder(name, queue, threads.sender(), this::ask, aheadMs, this::wake));
      local.standby().attach(queue);
      local.standby().tick(traffic.vip());
    }
  }

  /** Discards the feed's queue. */
  public void closing(LocalFeed local) {
    forwarders.remove(local.feed());
  }

  /** To be called several times a second, and when the VIP or the node's role has changed. */
  public void tick(List<LocalFeed> feeds) {
    if (traffic.vip().here()) {
      vipSeenNanos = System.nanoTime();
    }
    for (LocalFeed local : feeds) {
      if (forwarders.containsKey(local.feed())) {
        local.standby().tick(traffic.vip());
      }
    }
  }

  // ---- the sender thread ----

  private void wake() {
    if (woken.compareAndSet(false, true)) {
      threads.sender().execute(this::pump);
    }
  }

  private void pump() {
    woken.set(false);
    Duration vipGone = vipGone();
    String leader = raft.status().leader();
    boolean waiting = false;
    for (Forwarder forwarder : forwarders.values()) {
      waiting |= forwarder.queue().screen(vipGone);
      if (leader != null) {
        forwarder.send(leader);
      }
    }
    if ((waiting || hasPending()) && !recheckScheduled) {
      recheckScheduled = true;
      NodeLoop.Timer unused = threads.sender().schedule(RECHECK, this::recheck);
    }
  }

  private Duration vipGone() {
    if (traffic.vip().here()) {
      return Duration.ZERO;
    }
    Long seen = vipSeenNanos;
    return seen == null ? NEVER : Duration.ofNanos(System.nanoTime() - seen);
  }

  private void recheck() {
    recheckScheduled = false;
    wake();
  }

  private CompletableFuture<byte[]> ask(String member, byte[] request) {
    return member.equals(self) ? serve(request) : raft.ask(member, request);
  }

  // ---- the thread that applies entries ----

  /**
   * Retires pending records that the log has overtaken, such as those of a batch that a deposed
   * leader did commit. If they stayed queued, they could undo a later deletion.
   */
  @Override
  public void applied(long index, @Nullable Entry entry, Outcome outcome) {
    if (outcome != Outcome.APPLIED || !(entry instanceof Entry.Batch batch) || !hasPending()) {
      return;
    }
    long ahead = aheadMs.getAsLong();
    for (Mutation mutation : batch.mutations()) {
      if (mutation instanceof Mutation.Put put) {
        SessionKey key = put.session().key();
        Forwarder forwarder = forwarders.get(Feed.of(key));
        if (forwarder != null) {
          forwarder.queue().pending().removeUpTo(key, put.session().later(-ahead).usedMs());
        }
      }
    }
  }

  // ---- any thread ----

  /**
   * Traffic is often the first sign that the VIP has arrived, so it triggers a look ahead of the
   * regular poll.
   */
  private void collected() {
    if (traffic.vip().here()) {
      wake();
    } else if (lookingForVip.compareAndSet(false, true)) {
      threads.watch().execute(this::lookForVip);
    }
  }

  private void lookForVip() {
    NodeLoop.Timer unused =
        threads
            .watch()
            .schedule(
                VIP_LOOK_PAUSE,
                () -> {
                  lookingForVip.set(false);
                  wake();
                });
    traffic.look();
    wake();
  }

  private boolean hasPending() {
    return forwarders.values().stream().anyMatch(each -> each.queue().pending().size() > 0);
  }

  /** Serves merge requests, and passes all other questions on. */
  public ReplicatedLog.Questions answering(ReplicatedLog.Questions others) {
    return (from, question) ->
        MergeCodec.isRequest(question) ? serve(question) : others.answer(from, question);
  }

  private CompletableFuture<byte[]> serve(byte[] request) {
    List<SessionRecord> records;
    try {
      records = MergeCodec.records(request);
    } catch (MalformedEntryException e) {
      return CompletableFuture.failedFuture(e);
    }
    return CompletableFuture.completedFuture(records)
        .thenComposeAsync(this::merge, threads.node())
        .thenApply(MergeCodec::response);
  }

  private CompletableFuture<Boolean> merge(List<SessionRecord> records) {
    LeaderFeeds feeds = leading.get();
    return feeds == null ? CompletableFuture.completedFuture(false) : feeds.merge(records);
  }

  @Override
  public List<Warning> warnings() {
    return List.of();
  }

  @Override
  public List<NodeStatus.QueueStatus> queues() {
    return forwarders.values().stream().map(each -> each.queue().status()).toList();
  }
}
