package io.ssyncd.source.nft;

import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.node.Figure;
import io.ssyncd.node.HostClock;
import io.ssyncd.node.Intake;
import io.ssyncd.node.SessionSource;
import io.ssyncd.node.StandbyIntake;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.polled.PollSchedule;
import io.ssyncd.source.polled.SourceHealth;
import io.ssyncd.source.polled.StandbyAdapter;
import io.ssyncd.source.polled.WriteBack;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Reports what happens in this host's nftables maps, by looking at them again and again: the kernel
 * tells nobody of what packets do there. Conntrack tells of new clients, see {@link NewClients}.
 *
 * <p>An element that a listing misses may be there all the same, so it is asked for: only if the
 * kernel does not have it, in a map that is still the same one, was it taken out, or its time is
 * over, and its record goes. A map that is gone, or was made anew, lost its elements by accident:
 * nothing is deleted, and the node is asked to write them back, at most once in {@link
 * WriteBack#PAUSE}. Elements without an end are configuration, and left alone.
 */
public final class NftSource implements SessionSource {
  /** The one feed of all maps. */
  public static final Feed FEED = new Feed(Kind.NFT, Feed.ALL_TABLES);

  /** A map that is read less often: who was taken out, and whom conntrack missed, waits so long. */
  private static final Duration SLOW = Duration.ofMinutes(5);

  private final NftConfig config;
  private final MapsOpener opener;
  private final HostClock clock;
  private final Reach reach;
  private final SourceHealth health = new SourceHealth(SLOW);
  private final Predicate<MapShape> anew;
  private final WriteBack writeBack = new WriteBack();
  private final AtomicLong newFlows = new AtomicLong();
  private final StandbyElements standbyElements;
  private volatile @Nullable NftSession session;
  private volatile boolean standby;

  /** Of the maps of this host. */
  public NftSource(NftConfig config) {
    this(config, HostMaps::open);
  }

  /**
   * Of other maps.
   *
   * @param opener called by a thread of the source's own
   */
  public NftSource(NftConfig config, MapsOpener opener) {
    this(config, opener, map -> false);
  }

  /**
   * Of maps that are written as well.
   *
   * @param anew whether a map was made anew since it was written: any thread may ask
   */
  public NftSource(NftConfig config, MapsOpener opener, Predicate<MapShape> anew) {
    this(config, opener, anew, key -> null);
  }

  /**
   * The same, for a sink that remembers what it wrote.
   *
   * @param written the record that the sink last put in place for a key, or null; any thread may
   *     ask
   */
  public NftSource(
      NftConfig config,
      MapsOpener opener,
      Predicate<MapShape> anew,
      Function<SessionKey, @Nullable SessionRecord> written) {
    this.standbyElements = new StandbyElements(written);
    this.anew = anew;
    this.config = config;
    this.opener = opener;
    this.clock = HostClock.system();
    this.reach = new Reach(opener);
  }

  @Override
  public Feed feed() {
    return FEED;
  }

  @Override
  public synchronized void start(Intake intake) {
    run(
        new NftSession(config, opener, anew, intake, health, writeBack, clock, newFlows),
        Mode.INGEST);
  }

  @Override
  public boolean supportsStandby() {
    return true;
  }

  /** The counters and warnings of the source describe ingesting, so standby mode has its own. */
  @Override
  public synchronized void startStandby(StandbyIntake intake, long sinceMs) {
    Intake packets =
        new StandbyAdapter(
            intake, sinceMs, element -> standbyElements.isFromClient(element, intake.table()));
    SourceHealth own = new SourceHealth(SLOW);
    run(
        new NftSession(config, opener, anew, packets, own, new WriteBack(), clock, newFlows),
        Mode.STANDBY);
  }

  @Override
  public SessionRecord reconcile(SessionRecord local, SessionRecord replicated) {
    return standbyElements.reconcile(local, replicated);
  }

  private void run(NftSession started, Mode mode) {
    stop();
    standby = mode == Mode.STANDBY;
    session = started;
    Threads.startDaemon("nft-source", started);
  }

  @Override
  public synchronized void stop() {
    NftSession current = session;
    if (current != null) {
      current.stop();
      session = null;
    }
  }

  @Override
  public synchronized void resync() {
    NftSession current = session;
    if (current != null) {
      current.resync();
    }
  }

  /**
   * Whether this source speaks, and an element was there when it last looked at this very map. If
   * the kernel does not have it any more somebody took it out, and a write must not put it back.
   * Thread-safe.
   *
   * @param key as the kernel has it
   */
  public boolean has(MapShape map, Bytes key) {
    NftSession current = session;
    return current != null && current.has(map, key);
  }

  @Override
  public SourceStatus status() {
    // A stopped source does not look: what was wrong when it last did may be over.
    boolean stopped = session == null || standby;
    return new SourceStatus(
        stopped ? reach.isThere() : health.connected(),
        health.events(),
        0,
        stopped ? List.of() : health.warnings());
  }

  /** What the looks are like now. Never blocks. */
  public List<Figure> figures() {
    NftSession current = session;
    PollSchedule.Pace pace = current == null ? PollSchedule.Pace.NONE : current.pace();
    return List.of(
        Figure.counter(
            "nft_new_flows", "Number of new flows that conntrack reported.", newFlows.get()),
        Figure.counter(
            "nft_looks",
            "Number of scans of nftables maps for changes to replicate.",
            health.looks()),
        Figure.gauge(
            "nft_look_seconds",
            "CPU time for one scan of the nftables map that is slowest to scan.",
            pace.costNanos() / 1e9),
        Figure.gauge(
            "nft_pause_seconds",
            "Interval between two scans of the nftables map that is slowest to scan.",
            pace.pauseNanos() / 1e9));
  }

  private enum Mode {
    INGEST,
    STANDBY
  }
}
