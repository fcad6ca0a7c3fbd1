package io.ssyncd.data.cluster;

import io.ssyncd.data.DataDriver;
import io.ssyncd.data.DataException;
import io.ssyncd.data.Dataset;
import io.ssyncd.data.Generation;
import io.ssyncd.data.Writers;
import io.ssyncd.data.stream.StreamServer;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.Subjects;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.node.warning.WarningField;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the datasets of a started member: owns their worker threads and the transfer port, and
 * publishes their status to the other members. Thread-safe.
 */
final class HostSets {
  private static final Logger log = LoggerFactory.getLogger(HostSets.class);
  private static final long TICK_MS = 100;

  /**
   * The timeout for each of the two phases of a planned handover: the successor's catch-up, and its
   * going live.
   */
  private static final Duration HAND_OVER = Duration.ofSeconds(60);

  /** How long a stopping daemon waits for the next leader's first request. */
  private static final Duration ELECTION = Duration.ofSeconds(15);

  final Cluster cluster;
  final StatusView view;
  final SortedMap<String, SetLoop> loops = new TreeMap<>();
  private final ScheduledExecutorService ticks =
      Executors.newSingleThreadScheduledExecutor(Threads.daemonFactory("data"));
  private final Map<String, List<Object>> seen = new HashMap<>();
  private volatile @Nullable StreamServer server;
  private volatile @Nullable Warning deaf;
  private volatile long heirSeenNanos = System.nanoTime() - ELECTION.toNanos();

  HostSets(
      Cluster cluster, List<Dataset> held, Function<Dataset, DataDriver> drivers, Writers writers) {
    this.cluster = cluster;
    this.view = new StatusView(cluster, loops);
    held.forEach(
        set ->
            loops.put(
                set.name(),
                new SetLoop(
                    cluster,
                    new LocalSet(set.name(), drivers.apply(set), cluster.config),
                    writers)));
  }

  void begin() {
    if (!loops.isEmpty()) {
      loops.values().forEach(SetLoop::begin);
      var unused = ticks.scheduleWithFixedDelay(this::tick, 0, TICK_MS, TimeUnit.MILLISECONDS);
    }
  }

  private void tick() {
    try {
      long epoch = cluster.epoch();
      SortedMap<String, Notice.State> states = new TreeMap<>();
      loops.forEach(
          (name, loop) -> {
            loop.follower.cancel(epoch);
            states.put(name, loop.state());
            if (view.isServing(name)) {
              loop.served();
            }
            wakeForNews(name, loop, epoch);
          });
      cluster.link.publish(new Notice(cluster.config.port(), states).encode());
      listen();
      if (cluster.balancers().stream().anyMatch(each -> !each.self() && each.reachable())) {
        heirSeenNanos = System.nanoTime();
      }
    } catch (RuntimeException e) {
      log.error("Unexpected error in dataset replication.", e);
    }
  }

  /**
   * Wakes a dataset's worker if the epoch or the list of generations has changed. Replica reports
   * and this member's own commits do not wake it.
   */
  private void wakeForNews(String name, SetLoop loop, long epoch) {
    Catalogue now = cluster.catalogue(name);
    if (now != null) {
      List<Object> news =
          now.live().equals(cluster.self)
              ? List.of(epoch)
              : List.of(
                  epoch, now.epoch(), now.generations().stream().map(Generation::name).toList());
      if (!news.equals(seen.put(name, news))) {
        loop.wake();
      }
    }
  }

  private synchronized void listen() {
    StreamServer now = server;
    try {
      if (now != null && !now.isClosed()) {
        now.sweep();
      } else if (!ticks.isShutdown()) {
        server = cluster.listen(new Answers(cluster, loops));
        deaf = null;
      }
    } catch (IOException e) {
      deaf =
          WarningCatalogue.DATA_PORT.with(
              "other members cannot pull datasets from this member, because it cannot listen on"
                  + " data.port "
                  + cluster.config.port()
                  + ": "
                  + e.getMessage());
    }
  }

  List<Warning> warnings() {
    return Stream.concat(
            Stream.ofNullable(deaf),
            view.names().stream()
                .flatMap(
                    set ->
                        view.warnings(set).stream()
                            .map(
                                each -> WarningField.SUBJECT.addTo(each, Subjects.ofDataset(set)))))
        .toList();
  }

  SetLoop loop(String set) throws DataException {
    SetLoop loop = loops.get(set);
    if (loop == null) {
      throw DataException.refused(
          cluster.self
              + " has no dataset with that name. Configured datasets: "
              + (loops.isEmpty() ? "none" : String.join(", ", loops.keySet())));
    }
    return loop;
  }

  SnapshotResult snapshot(String set) throws IOException {
    SetLoop loop = loop(set);
    cluster.catchUp();
    String live = cluster.started(set).live();
    if (live.equals(cluster.self)) {
      return Waits.result(loop.snapshot());
    }
    try (RemoteSet remote = new RemoteSet(cluster, live, set, cluster.throttle, new LongAdder())) {
      return remote.snapshot();
    }
  }

  /**
   * Lets the successor catch up while the datasets are still live on this member, so that little
   * data remains to transfer during the handover.
   */
  void prepareHeir(String heir) throws IOException {
    long began = System.nanoTime();
    for (String set : loops.keySet().stream().filter(view::isServing).toList()) {
      boolean knownIncomplete = view.isIncomplete(set, cluster.started(set));
      try {
        // Cancel the handover if the snapshot reveals a new unreplicated mount or subvolume,
        // because the successor's readiness was checked without that knowledge.
        if (snapshot(set).incomplete() && !knownIncomplete) {
          throw DataException.refused(
              "The handover was cancelled, because dataset "
                  + set
                  + " has a new mount or subvolume that is not replicated. See the warning"
                  + " data-nested in ssyncdctl status on the leader.");
        }
        cluster.catchUp();
      } catch (IOException e) {
        if (DataException.reasonOf(e) == DataException.Reason.REFUSED) {
          throw e;
        }
        // Continue with the handover, because a failing disk is a good reason to move leadership
        // away.
        log.warn(
            "Dataset {}: could not take a snapshot before the handover: {}", set, e.getMessage());
      }
      Generation last = cluster.started(set).newest();
      if (!Waits.until(
          () -> catalogue(set).filter(now -> !last.isAfter(now.heldBy(heir))).isPresent(),
          HAND_OVER.minusNanos(System.nanoTime() - began))) {
        throw new IOException(
            heir
                + " has not received snapshot "
                + last.name()
                + " of dataset "
                + set
                + " yet, so the handover was cancelled. See ssyncdctl data");
      }
    }
  }

  void awaitLive(String heir) throws IOException {
    Predicate<String> live =
        set ->
            catalogue(set).map(now -> now.live().equals(heir) && view.isServing(set)).orElse(true);
    if (!Waits.until(() -> loops.keySet().stream().allMatch(live), HAND_OVER)) {
      throw new IOException(
          "leadership was handed to "
              + heir
              + ", but not all datasets are live (writable) on that member yet. See ssyncdctl"
              + " data");
    }
  }

  Optional<Catalogue> catalogue(String set) {
    return Optional.ofNullable(cluster.catalogue(set));
  }

  /**
   * Stops all datasets after Raft has stopped. The transfer port stays open until the next leader
   * has pulled the datasets that were live here, or a timeout expires.
   */
  void close() {
    loops.values().forEach(SetLoop::end);
    StreamServer port = server;
    try {
      if (port != null && System.nanoTime() - heirSeenNanos < ELECTION.toNanos()) {
        long began = System.nanoTime();
        BooleanSupplier asked = () -> loops.values().stream().noneMatch(SetLoop::isAwaited);
        if (!Waits.until(
                () ->
                    (asked.getAsBoolean() || System.nanoTime() - began > ELECTION.toNanos())
                        && port.isIdle(),
                HAND_OVER)
            || !asked.getAsBoolean()) {
          log.warn(
              "No new leader pulled the final snapshots of the datasets before shutdown. The"
                  + " latest writes may exist only on this member.");
        }
      }
    } catch (InterruptedIOException e) {
      log.warn(
          "Stopped waiting for the next leader to pull the final snapshots of the datasets.", e);
    }
    synchronized (this) {
      ticks.shutdownNow();
      Optional.ofNullable(server).ifPresent(StreamServer::close);
    }
    loops.values().forEach(SetLoop::close);
  }
}
