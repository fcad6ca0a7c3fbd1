package io.ssyncd.node.status;

import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.Endpoint;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.Warning;
import io.ssyncd.node.admin.PurgedFiles;
import io.ssyncd.node.base.NodeLoop;
import io.ssyncd.node.base.OutOfService;
import io.ssyncd.node.feed.Feeds;
import io.ssyncd.node.feed.LocalFeed;
import io.ssyncd.node.feed.UnwrittenRecords;
import io.ssyncd.node.leader.PromotionState;
import io.ssyncd.node.leader.Transfers;
import io.ssyncd.node.members.Digests;
import io.ssyncd.node.members.FarmHealth;
import io.ssyncd.node.members.Members;
import io.ssyncd.node.members.Notice;
import io.ssyncd.node.members.NoticeCodec;
import io.ssyncd.node.members.UpgradeGate;
import io.ssyncd.node.service.ClusterServices;
import io.ssyncd.node.vip.TrackFile;
import io.ssyncd.node.vip.Traffic;
import io.ssyncd.session.Bytes;
import io.ssyncd.table.TableView;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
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
 * Tells others how this node stands, when that has changed: the members by its notice, keepalived
 * by the track file. On the node's thread, but for {@link #warning} and the file itself, which has
 * a thread of its own.
 */
public final class Announcer {
  private static final Logger log = LoggerFactory.getLogger(Announcer.class);

  /** So long a start waits for the track file. */
  private static final Duration FIRST_MOST = Duration.ofSeconds(2);

  private final ReplicatedLog raft;
  private final NodeLoop writer;
  private final Supplier<PromotionState.View> promotion;
  private final Feeds feeds;
  private final Traffic traffic;
  private final Digests digests;
  private final Members members;
  private final UpgradeGate gate;
  private final ClusterServices services;
  private final BooleanSupplier uncommitted;
  private final Transfers transfers;
  private final OutOfService outOfService;
  private final Readiness readiness;
  private final @Nullable TrackFile track;
  private final PurgedFiles purged;
  private final TableView table;
  private final UnwrittenRecords unwritten;
  private final long startedMs = System.currentTimeMillis();
  private volatile Readiness.Told told = new Readiness.Told(TrackFile.NOT_READY, "it starts");
  private byte[] published = new byte[0];

  /**
   * Of a node that has told nothing yet.
   *
   * @param writer writes the track file
   * @param uncommitted whether this node served without a majority
   * @param purged how far its files are rid of what was purged
   * @param unwritten what a promotion leaves out
   */
  public Announcer(
      NodeConfig config,
      ReplicatedLog raft,
      NodeLoop writer,
      Supplier<PromotionState.View> promotion,
      Feeds feeds,
      Traffic traffic,
      Digests digests,
      Members members,
      UpgradeGate gate,
      ClusterServices services,
      BooleanSupplier uncommitted,
      Transfers transfers,
      OutOfService outOfService,
      PurgedFiles purged,
      TableView table,
      UnwrittenRecords unwritten) {
    this.purged = purged;
    this.table = table;
    this.unwritten = unwritten;
    this.raft = raft;
    this.writer = writer;
    this.promotion = promotion;
    this.feeds = feeds;
    this.traffic = traffic;
    this.digests = digests;
    this.members = members;
    this.gate = gate;
    this.services = services;
    this.uncommitted = uncommitted;
    this.transfers = transfers;
    this.outOfService = outOfService;
    this.readiness = new Readiness(config, outOfService::is);
    int notReady = TrackFile.notReady(config.promotion().gate());
    IntSupplier atEnd = () -> outOfService.is() ? TrackFile.KEEP_AWAY : notReady;
    this.track =
        config.promotion().trackFile().map(file -> new TrackFile(file, atEnd)).orElse(null);
  }

  public @Nullable Warning warning() {
    return track == null ? null : track.warning();
  }

  /** What the track file says; null if there is none. */
  public Readiness.@Nullable Told track() {
    return track == null ? null : told;
  }

  /** Whether this node's sinks hold what it knows, and nobody is known to know more. */
  public boolean wrote() {
    return readiness.wrote();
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
    readiness.lastKnownWritten();
    updateTrack();
  }

  /** To keepalived, if the value has changed. */
  public void updateTrack() {
    PromotionState.View view = promotion.get();
    long nanos = System.nanoTime();
    Readiness.Told now =
        readiness.value(
            view, raft.status(), uncommitted.getAsBoolean(), members.anyServedAlone(), nanos);
    now = readiness.lacking(now, feeds.missing(), transfers.isSucceeded(), view, nanos);
    if (transfers.isOutdone()) {
      now = readiness.outdone(now);
    }
    now = readiness.empty(now, whoMayServe(), view, nanos);
    if (now.value() == TrackFile.READY) {
      now = Readiness.but(now, whatIsNotKnownToBeWell());
    }
    Readiness.Told before = told;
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

  /** To the members, if anything has changed. */
  public void publish() {
    byte[] notice =
        NoticeCodec.encode(
            new Notice(
                raft.status().appliedIndex(),
                promotion.get().state(),
                traffic.vip().holds(),
                uncommitted.getAsBoolean(),
                startedMs,
                health(),
                configurations(),
                purged.index(),
                digests.own(),
                gate.reads(),
                maintenance(),
                services.notices()));
    if (!Arrays.equals(notice, published)) {
      published = notice;
      raft.publish(notice);
    }
  }

  /** What this host hears, and whether it can have the address, and is to. */
  public FarmHealth health() {
    FarmHealth heard = outOfService.is() ? feeds.health().outOfService() : feeds.health();
    for (String what : services.lacks()) {
      heard = heard.lacking(what);
    }
    return traffic.isRefused(told.value()) ? heard.withoutAddress() : heard;
  }

  private SortedMap<String, String> configurations() {
    SortedMap<String, String> configurations = new TreeMap<>();
    for (LocalFeed local : feeds.all()) {
      if (local.feed().kind().isProxy()) {
        local
            .ask(Endpoint::configurationDigest, Optional.<String>empty())
            .ifPresent(digest -> configurations.put(local.feed().name(), digest));
      }
    }
    return configurations;
  }

  private SortedMap<String, Bytes> maintenance() {
    SortedMap<String, Bytes> maintenance = new TreeMap<>();
    for (LocalFeed local : feeds.all()) {
      if (local.ingesting()) {
        local
            .ask(Endpoint::maintenance, Optional.<Bytes>empty())
            .ifPresent(what -> maintenance.put(local.feed().name(), what));
      }
    }
    return maintenance;
  }

  /** keepalived hears that this node is not ready, for good; on the thread that writes the file. */
  public void close() {
    if (track != null) {
      track.close();
    }
  }
}
