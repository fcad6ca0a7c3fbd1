package io.ssyncd.node.status;

import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.Warning;
import io.ssyncd.node.base.NodeLoop;
import io.ssyncd.node.base.OutOfService;
import io.ssyncd.node.feed.Feeds;
import io.ssyncd.node.feed.UnwrittenRecords;
import io.ssyncd.node.leader.PromotionState;
import io.ssyncd.node.leader.Transfers;
import io.ssyncd.node.members.Members;
import io.ssyncd.node.vip.TrackFile;
import io.ssyncd.node.vip.Traffic;
import io.ssyncd.table.TableView;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps keepalived's track file up to date. It runs on the node's thread, except for {@link
 * #warning}, {@link #track} and the file writes, which have their own thread.
 */
public final class TrackUpdater {
  private static final Logger log = LoggerFactory.getLogger(TrackUpdater.class);

  /** The start waits at most this long for the first write. */
  private static final Duration FIRST_MOST = Duration.ofSeconds(2);

  private final ReplicatedLog raft;
  private final NodeLoop writer;
  private final Supplier<PromotionState.View> promotion;
  private final Feeds feeds;
  private final Traffic traffic;
  private final Members members;
  private final BooleanSupplier uncommitted;
  private final Transfers transfers;
  private final TableView table;
  private final UnwrittenRecords unwritten;
  private final TrackPolicy policy;
  private final @Nullable TrackFile track;
  private volatile TrackPolicy.Told told = new TrackPolicy.Told(TrackFile.NOT_READY, "it starts");

  public TrackUpdater(
      NodeConfig config,
      OutOfService outOfService,
      ReplicatedLog raft,
      NodeLoop writer,
      Supplier<PromotionState.View> promotion,
      Feeds feeds,
      Traffic traffic,
      Members members,
      BooleanSupplier uncommitted,
      Transfers transfers,
      TableView table,
      UnwrittenRecords unwritten) {
    this.raft = raft;
    this.writer = writer;
    this.promotion = promotion;
    this.feeds = feeds;
    this.traffic = traffic;
    this.members = members;
    this.uncommitted = uncommitted;
    this.transfers = transfers;
    this.table = table;
    this.unwritten = unwritten;
    this.policy = new TrackPolicy(config, outOfService::is);
    int notReady = TrackFile.notReady(config.promotion().gate());
    IntSupplier atEnd = () -> outOfService.is() ? TrackFile.KEEP_AWAY : notReady;
    this.track =
        config.promotion().trackFile().map(file -> new TrackFile(file, atEnd)).orElse(null);
  }

  public @Nullable Warning warning() {
    return track == null ? null : track.warning();
  }

  /** What the track file says; null if there is none. */
  public TrackPolicy.@Nullable Told track() {
    return track == null ? null : told;
  }

  /** Whether this node's sinks hold what it knows, and nobody is known to know more. */
  public boolean wrote() {
    return policy.wrote();
  }

  /**
   * Writes the track file, now and from now on, again and again; before any other call. What an
   * earlier process left there is not believed any longer when this returns.
   */
  public void begin(Duration every) {
    TrackFile file = track;
    if (file != null) {
      updateTrack();
      awaitFirst(CompletableFuture.runAsync(() -> file.write(told.value()), writer::execute));
      writer.every(every, () -> file.write(told.value()));
    }
  }

  /** A disk that hangs holds no start: {@link TrackFile#warning} says so then. */
  private static void awaitFirst(CompletableFuture<Void> write) {
    try {
      write.get(FIRST_MOST.toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException e) {
      log.warn("the track file was not written within {} ms", FIRST_MOST.toMillis());
    } catch (ExecutionException e) {
      log.error("the track file was not written: unexpected error", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** An operator had written what this node holds, without a majority. */
  public void lastKnownWritten() {
    policy.lastKnownWritten();
    updateTrack();
  }

  /** To keepalived, if the value has changed. */
  public void updateTrack() {
    PromotionState.View view = promotion.get();
    long nanos = System.nanoTime();
    TrackPolicy.Told now =
        policy.value(
            view, raft.status(), uncommitted.getAsBoolean(), members.anyServedAlone(), nanos);
    now = policy.lacking(now, feeds.missing(), transfers.isSucceeded(), view, nanos);
    if (transfers.isOutdone()) {
      now = policy.outdone(now);
    }
    now = policy.empty(now, whoMayServe(), view, nanos);
    if (now.value() == TrackFile.READY) {
      now = TrackPolicy.but(now, whatIsNotKnownToBeWell());
    }
    TrackPolicy.Told before = told;
    told = now;
    TrackFile file = track;
    if (file != null && now.value() != before.value()) {
      log.info("track file: {}, {}", now.value(), now.why());
      writer.execute(() -> file.write(told.value()));
    }
  }

  /**
   * Who has clients that the cluster was not told of, or may have; null if it was told of any, or
   * traffic comes here, as far as that can be known.
   */
  private @Nullable String whoMayServe() {
    boolean served = traffic.vip().here() || uncommitted.getAsBoolean();
    if (served || !table.counts().isEmpty()) {
      return null;
    }
    if (members.anyServedAlone()) {
      return "the member that traffic comes to is to lead first";
    }
    List<String> silent = members.neverHeard();
    if (!silent.isEmpty()) {
      return String.join(", ", silent) + " may serve clients: nothing was heard from there";
    }
    return raft.status().quorum() ? null : "without a majority nobody tells who serves";
  }

  private @Nullable String whatIsNotKnownToBeWell() {
    String left = unwritten.text();
    if (left != null) {
      return "for " + left;
    }
    return traffic.vip().isKnown() || !table.counts().isEmpty()
        ? null
        : "the cluster holds nothing, and without promotion.vip nobody knows who serves";
  }

  /** Returns the current track value, also if no track file is configured. */
  public int value() {
    return told.value();
  }

  /** keepalived hears that this node is not ready, for good; on the thread that writes the file. */
  public void close() {
    if (track != null) {
      track.close();
    }
  }
}
