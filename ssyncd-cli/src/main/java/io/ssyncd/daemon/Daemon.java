package io.ssyncd.daemon;

import io.prometheus.metrics.model.registry.MultiCollector;
import io.ssyncd.daemon.control.ControlSockets;
import io.ssyncd.daemon.control.Exit;
import io.ssyncd.daemon.control.Overview;
import io.ssyncd.daemon.control.ServicePart;
import io.ssyncd.daemon.control.Verbs;
import io.ssyncd.daemon.files.FilesPart;
import io.ssyncd.daemon.hooks.Hooks;
import io.ssyncd.daemon.legacy.Legacy;
import io.ssyncd.daemon.metrics.FollowedCollector;
import io.ssyncd.daemon.metrics.HooksCollector;
import io.ssyncd.daemon.metrics.MetricsServer;
import io.ssyncd.daemon.page.StatusPage;
import io.ssyncd.daemon.settings.ReloadableKeys;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.daemon.systemd.NodeReport;
import io.ssyncd.daemon.systemd.Systemd;
import io.ssyncd.files.FileSet;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.log.io.ErrorText;
import io.ssyncd.node.SyncNode;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs one cluster member with its control sockets and metrics server, from startup to shutdown.
 */
final class Daemon {
  private static final Logger log = LoggerFactory.getLogger(Daemon.class);

  private final TrustedFiles files;
  private final boolean named;
  private final CompletableFuture<Integer> end = new CompletableFuture<>();
  private volatile Settings settings;
  private @Nullable MetricsServer metrics;

  /**
   * Creates the daemon without starting it. When it runs, the process takes the daemon's name, by
   * which keepalived and scripts detect it.
   *
   * @param files contributes warnings to this member's status
   */
  static Daemon create(Settings settings, TrustedFiles files) {
    return new Daemon(settings, files, /* named= */ true);
  }

  /** Creates a daemon that leaves the process name unchanged, so that keepalived ignores it. */
  static Daemon unnamed(Settings settings, TrustedFiles files) {
    return new Daemon(settings, files, /* named= */ false);
  }

  private Daemon(Settings settings, TrustedFiles files, boolean named) {
    this.settings = settings;
    this.files = files;
    this.named = named;
  }

  /** Makes {@link #run} shut down and return. Does not wait. */
  void end() {
    end.complete(Exit.OK);
  }

  /**
   * Runs until a quit request, a termination signal or a fatal error. If the member stops or cannot
   * start because the disk is full, waits for free space and starts the member again.
   *
   * @return the exit code
   * @throws LogRefusedException if the Raft log refuses to start
   * @throws IOException if the control socket cannot be created
   */
  int run() throws IOException, LogRefusedException, InterruptedException {
    CompletableFuture<Void> stopped = new CompletableFuture<>();
    Runtime.getRuntime()
        .addShutdownHook(Threads.newThread("shutdown", () -> stopOnSignal(stopped)));
    try (Systemd systemd = Systemd.begin(System.getenv())) {
      do {
        DiskWait disk = new DiskWait(settings);
        boolean full;
        try {
          full = haltsForRoom(disk, systemd);
        } catch (LogRefusedException e) {
          full = disk.isFull();
          if (!full) {
            throw e;
          }
        }
        if (!full) {
          break;
        }
        systemd.tell(() -> Systemd.Report.running(disk.why()));
        disk.await(end);
      } while (!end.isDone());
      return end.getNow(Exit.INTERNAL);
    } finally {
      stopped.complete(null);
    }
  }

  /**
   * Runs the member until it stops. Returns true if the member stopped because of an error while
   * disk space was low.
   */
  private boolean haltsForRoom(DiskWait disk, Systemd systemd)
      throws IOException, LogRefusedException, InterruptedException {
    Process beside = null;
    ReloadVerb reload = new ReloadVerb(files.configuration(), settings, this::read);
    try (Hooks hooks = hooks();
        ServiceParts parts = new ServiceParts(settings, hooks);
        SyncNode node = Wiring.node(settings, parts.services());
        Legacy legacy = new Legacy(settings, node);
        ControlSockets control = control(node, legacy, parts, reload)) {
      node.onChange(hooks);
      node.onChange(legacy);
      node.show(hooks);
      node.show(legacy);
      node.show(control);
      node.show(files);
      systemd.tell(() -> Systemd.Report.starting("Replaying the Raft log"));
      node.start();
      for (ServicePart part : parts.all()) {
        node.show(part);
        if (part instanceof FilesPart sets) {
          takeNews(reload, sets);
        }
      }
      // Rename the process only after startup. Otherwise keepalived could mistake a --check run for
      // a daemon, or trust a stale track file from the previous daemon.
      if (named) {
        ProcessName.set("ssyncd");
        Path link = settings.control().socket().resolveSibling("ssyncd");
        beside = ProcessName.beside(System.getProperty("os.version"), link);
      }
      reload
          .with(ReloadableKeys.HOOKS, (next, changed) -> hooks.exchange(next.hooks()))
          .with(ReloadableKeys.CONTROL, (next, changed) -> control.exchange(next.control()))
          .with(ReloadableKeys.METRICS, (next, changed) -> serveMetrics(node, hooks, legacy, parts))
          .with(
              ReloadableKeys.node(),
              (next, changed) ->
                  node.exchange(next.node(), next.kinds(), new ChangedFeeds(changed)));
      synchronized (this) {
        metrics = metrics(node, hooks, legacy, parts);
      }
      control.start();
      legacy.begin();
      String name = settings.node().name();
      log.info(
          "Member {} has started. Its control socket is {}.", name, settings.control().socket());
      systemd.tell(NodeReport.of(node));
      CompletableFuture<String> halted = node.halted();
      Object unused = CompletableFuture.anyOf(end, halted).get();
      // Check the disk before closing resources, because space may have been freed by the time they
      // are closed.
      boolean low = disk.isLow();
      if (end.isDone() || !low) {
        systemd.stopping();
      }
      closeMetrics();
      if (!end.isDone()) {
        log.error("Member {} stopped because of an error: {}", name, halted.join());
      }
      return !end.isDone() && low;
    } catch (ExecutionException e) {
      throw new IllegalStateException(e.getCause());
    } finally {
      if (beside != null) {
        beside.destroy();
      }
    }
  }

  /**
   * Stores the reloaded settings, so that a restart of the member within this process uses them.
   */
  private void read(Settings next) {
    settings = next;
    files.exchange(next);
  }

  /**
   * Registers a reload callback for each configured file set. Adding a file set or changing its
   * path needs a restart.
   */
  private void takeNews(ReloadVerb reload, FilesPart sets) {
    LogConfig log = settings.node().log();
    for (FileSet set : settings.files().orElse(List.of())) {
      boolean held = set.isHeldBy(log.member(), log.self().witness());
      reload.with(
          ReloadableKeys.fileSet(set.name()),
          (next, changed) -> {
            // A member that does not hold the file set has nothing to apply, and needs no restart.
            if (held) {
              sets.exchange(set, next.files().orElse(List.of()));
            }
          });
    }
  }

  private ControlSockets control(
      SyncNode node, Legacy legacy, ServiceParts parts, ReloadVerb reload) throws IOException {
    boolean pair = settings.node().log().pairing().isPresent();
    Verbs verbs =
        pair
            ? Verbs.ofPair(node, this::end)
            : new Verbs(node, this::end, parts.overviews(), parts.delay());
    verbs.add(legacy.verbs());
    verbs.add(parts.verbs());
    verbs.add(Map.of("reload", reload));
    legacy.answerWith(verbs);
    return new ControlSockets(settings.control(), verbs);
  }

  private Hooks hooks() {
    LogConfig log = settings.node().log();
    return new Hooks(settings.hooks(), log.member(), log.cluster()).begin();
  }

  /** Restarts the metrics server on the currently configured address. */
  private synchronized void serveMetrics(
      SyncNode node, Hooks hooks, Legacy legacy, ServiceParts parts) throws IOException {
    closeMetrics();
    metrics = metrics(node, hooks, legacy, parts);
    if (metrics == null && settings.metrics().isPresent()) {
      throw new IOException(
          "the metrics server cannot listen on the address in metrics.listen; see the daemon's"
              + " log");
    }
  }

  private synchronized void closeMetrics() {
    if (metrics != null) {
      metrics.close();
      metrics = null;
    }
  }

  private @Nullable MetricsServer metrics(
      SyncNode node, Hooks hooks, Legacy legacy, ServiceParts parts) {
    if (settings.metrics().isEmpty()) {
      return null;
    }
    try {
      InetSocketAddress listen = settings.metrics().get();
      Overview overview = new Overview(node, parts.overviews());
      List<MultiCollector> collectors = new ArrayList<>();
      collectors.add(new HooksCollector(hooks::counts));
      collectors.add(new FollowedCollector(node::followed));
      collectors.add(legacy.collector());
      parts.all().forEach(part -> collectors.add(part.collector()));
      MetricsServer server =
          new MetricsServer(
              listen,
              new StatusPage(listen.getHostString(), overview::now, overview::figures),
              node::status,
              node::counters,
              node::logFigures,
              collectors.toArray(MultiCollector[]::new));
      log.info("Serving metrics and the status page on port {}.", server.port());
      return server;
    } catch (IOException e) {
      log.warn(
          "Metrics and the status page are unavailable, because the daemon cannot listen on {}"
              + " (metrics.listen): {}",
          settings.metrics().get(),
          ErrorText.of(e));
      return null;
    }
  }

  /**
   * Runs as the shutdown hook, and delays the JVM's exit until the main thread has closed its
   * resources.
   */
  private void stopOnSignal(CompletableFuture<Void> stopped) {
    // Wait even if a quit is already in progress, because Pound stops sending session events after
    // an abrupt disconnect.
    end();
    stopped.join();
  }
}
