package io.ssyncd.source.haproxy;

import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.node.Intake;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.SessionSource;
import io.ssyncd.node.StandbyIntake;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps ssyncd connected to the local HAProxy, and reports its changes. The source and the sink
 * share this one connection, because HAProxy allows only one per peer. Thread-safe.
 */
public final class HaproxyLink implements SessionSource, AutoCloseable {
  public static final Feed FEED = new Feed(Kind.HAPROXY, Feed.ALL_TABLES);

  private static final Logger log = LoggerFactory.getLogger(HaproxyLink.class);

  /** Short, because a restarted HAProxy serves clients before it has any entries. */
  private static final Duration REDIAL_DELAY = Duration.ofMillis(50);

  private static final Duration REDIAL_DELAY_AFTER_ERROR = Duration.ofMillis(500);

  /** A reload interrupts the connection, so a shorter interruption is no fault. */
  private static final Duration GRACE = Duration.ofSeconds(1);

  private final HaproxyConfig config;
  private final ChangePublisher publisher;
  private final AtomicLong connections = new AtomicLong();
  private final AtomicLong malformed = new AtomicLong();
  private volatile @Nullable Thread thread;
  private volatile @Nullable PeerConnection connection;
  private volatile @Nullable Warning problem;

  /** When a working connection was last lost. Confined to the link's thread. */
  private long lostNanos = System.nanoTime();

  public HaproxyLink(HaproxyConfig config) {
    this.config = config;
    this.publisher = new ChangePublisher(config);
  }

  /**
   * Starts connecting.
   *
   * @param whileIdle called on the link's thread when a connection becomes ready, after each full
   *     read, and twice a second, unless a write is running; must not block
   */
  public void open(Consumer<LocalTables> whileIdle) {
    Thread started = Threads.newDaemon("ssyncd-haproxy", () -> run(whileIdle));
    thread = started;
    started.start();
  }

  private void run(Consumer<LocalTables> whileIdle) {
    try {
      while (true) {
        TimeUnit.NANOSECONDS.sleep(connectAndServe(whileIdle).toNanos());
      }
    } catch (InterruptedException closing) {
      update(null, unreachable("replication was stopped"));
    }
  }

  /** Serves one connection until it ends, and returns the delay before the next attempt. */
  private Duration connectAndServe(Consumer<LocalTables> whileIdle) throws InterruptedException {
    try (PeerSocket socket = new PeerSocket(config.peer())) {
      socket.connect(config);
      PeerConnection opened = new PeerConnection(config, socket, publisher);
      connections.incrementAndGet();
      log.debug("Connected to HAProxy at {}.", config.peerText());
      update(opened, problem);
      opened.run(() -> onIdle(opened, whileIdle));
    } catch (MalformedMessageException e) {
      malformed.incrementAndGet();
      onFailure(
          WarningCatalogue.HAPROXY_MALFORMED.createWarning(
              "ssyncd closed the connection to HAProxy at %s, because %s. The replicated entries are kept."
                  .formatted(config.peerText(), e.getMessage())),
          Duration.ZERO);
    } catch (PeerSocket.RefusedException e) {
      onFailure(unreachable(e.getMessage()), Duration.ZERO);
    } catch (IOException e) {
      onFailure(unreachable(e.getMessage()), GRACE);
      return REDIAL_DELAY;
    } catch (RuntimeException e) {
      log.error("The connection to HAProxy failed with an internal error.", e);
      onFailure(unreachable("internal error; see the daemon's log"), Duration.ZERO);
    }
    return REDIAL_DELAY_AFTER_ERROR;
  }

  private void onIdle(PeerConnection current, Consumer<LocalTables> whileIdle) {
    if (current.session.isReady()) {
      if (problem != null) {
        log.info("HAProxy at {} is reachable again.", config.peerText());
        update(current, null);
      }
      whileIdle.accept(current.session.tables);
    }
  }

  private Warning unreachable(@Nullable String cause) {
    return WarningCatalogue.HAPROXY_UNREACHABLE.createWarning(
        "ssyncd cannot connect to HAProxy at %s (%s), so its stick tables are neither read nor written."
            .formatted(config.peerText(), cause));
  }

  private void onFailure(Warning warning, Duration grace) {
    publisher.flushDeferred();
    if (connection != null && problem == null) {
      log.info("The connection to HAProxy has ended. ssyncd reconnects and compares all entries.");
      lostNanos = System.nanoTime();
    }
    boolean report = problem != null || System.nanoTime() - lostNanos >= grace.toNanos();
    if (report && !warning.equals(problem)) {
      log.warn(warning.text());
    }
    update(null, report ? warning : null);
  }

  private synchronized void update(@Nullable PeerConnection current, @Nullable Warning warning) {
    connection = current;
    problem = warning;
    notifyAll();
  }

  /** Returns HAProxy's tables, or null until a connection has read them. */
  public @Nullable LocalTables tables() {
    PeerConnection current = connection;
    return current != null && current.session.isReady() ? current.session.tables : null;
  }

  /** Returns why HAProxy is unusable, or null if it works or may just be reloading. */
  public @Nullable Warning problem() {
    return problem;
  }

  /** Begins a write, waiting for a reload to finish. Only one writer may be open at a time. */
  public PeerWriter openWriter() throws IOException, InterruptedException {
    return PeerWriter.open(awaitConnection());
  }

  private synchronized PeerConnection awaitConnection() throws IOException, InterruptedException {
    while (connection == null) {
      if (problem != null) {
        throw new IOException(problem.text());
      }
      wait();
    }
    return connection;
  }

  /** Returns whether this member replicates HAProxy's changes as the leader. */
  public boolean isIngesting() {
    return publisher.isIngesting();
  }

  public long connectionCount() {
    return connections.get();
  }

  public NodeStatus.QueueStatus deferredCounters() {
    return publisher.queueStatus();
  }

  @Override
  public Feed feed() {
    return FEED;
  }

  @Override
  public void start(Intake intake) {
    publisher.switchTo(intake, null, 0);
    resync();
  }

  @Override
  public boolean canReportLocalChangesAsFollower() {
    return true;
  }

  @Override
  public void startReportingLocalChangesAsFollower(StandbyIntake intake, long sinceMs) {
    publisher.switchTo(null, intake, sinceMs);
  }

  @Override
  public void stop() {
    publisher.switchTo(null, null, 0);
  }

  @Override
  public void resync() {
    PeerConnection current = connection;
    if (current != null) {
      current.requestRead();
    }
  }

  @Override
  public long traffic() {
    return publisher.liveUpdates.get();
  }

  @Override
  public SourceStatus status() {
    return new SourceStatus(
        connection != null, traffic(), malformed.get(), Stream.ofNullable(problem).toList());
  }

  @Override
  public void close() {
    stop();
    Thread running = thread;
    if (running != null) {
      running.interrupt();
    }
  }
}
