package io.ssyncd.daemon;

import com.typesafe.config.ConfigUtil;
import io.prometheus.metrics.model.registry.MultiCollector;
import io.ssyncd.cli.StagedBackup;
import io.ssyncd.daemon.control.ControlDispatcher;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.OptionalServiceControl;
import io.ssyncd.daemon.control.socket.ControlSockets;
import io.ssyncd.daemon.control.status.StatusPageData;
import io.ssyncd.daemon.files.FileSetControlAndMonitoring;
import io.ssyncd.daemon.hooks.HookRunner;
import io.ssyncd.daemon.legacy.LegacyCompatibilityServices;
import io.ssyncd.daemon.metrics.DaemonMetrics;
import io.ssyncd.daemon.metrics.MetricsServer;
import io.ssyncd.daemon.page.ReadyEndpoint;
import io.ssyncd.daemon.page.StatusPage;
import io.ssyncd.daemon.page.UpstreamDrain;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.daemon.settings.internal.SettingsException;
import io.ssyncd.daemon.settings.internal.SettingsFile;
import io.ssyncd.daemon.systemd.SystemdNotifier;
import io.ssyncd.daemon.systemd.SystemdStatusSupplier;
import io.ssyncd.files.FileSet;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.atomix.AtomixLog;
import io.ssyncd.log.atomix.base.AtomixTuning;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.log.io.ErrorText;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.internal.NodeChangeListener;
import io.ssyncd.session.Kind;
import io.ssyncd.source.settings.Reload;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs one cluster member with its control sockets and metrics server, from startup to shutdown.
 */
final class DaemonRunner {
  private static final Logger log = LoggerFactory.getLogger(DaemonRunner.class);
  private static final long DRAIN_POLL_MILLIS = 50;
  private static final Duration MIN_PAUSE = Duration.ofSeconds(2);
  private static final Duration MAX_PAUSE = Duration.ofMinutes(1);

  /** After a run of this length, the next pause is the shortest again. */
  private static final Duration STABLE_RUN = Duration.ofMinutes(5);

  private static final Duration NFT_START_TIMEOUT = Duration.ofSeconds(10);

  private final FilePermissionMonitor files;
  private final boolean setsProcessName;
  private final NodeChangeListener observer;
  private final CompletableFuture<Integer> exitCode = new CompletableFuture<>();
  private final UpstreamDrain drain = new UpstreamDrain();
  private volatile Settings settings;
  private @Nullable MetricsServer metrics;

  /**
   * Creates the daemon without starting it.
   *
   * @param files reports unsafe file permissions as warnings in this member's status
   * @param setsProcessName whether the running daemon renames its process to "ssyncd", so that
   *     keepalived and scripts can detect it. {@link DaemonCdsTrainingRun} must not, because
   *     keepalived would mistake a process with that name for the real daemon.
   * @param observer receives the member's state changes
   */
  DaemonRunner(
      Settings settings,
      FilePermissionMonitor files,
      boolean setsProcessName,
      NodeChangeListener observer) {
    this.settings = settings;
    this.files = files;
    this.setsProcessName = setsProcessName;
    this.observer = observer;
  }

  /** Makes {@link #run} shut down and return. Does not wait. */
  void requestStop() {
    exitCode.complete(ExitCode.OK);
  }

  /**
   * Runs until a quit request, a termination signal or a fatal error.
   *
   * <p>A full disk normally only pauses the Raft log. It halts the member if even an overwrite or a
   * flush fails, as on btrfs or a thin volume. The member then restarts at once, with a paused log,
   * which writes nothing and so cannot fail again. Repeated failures lengthen that pause, and never
   * delay the restart. The daemon waits for free space only if the member cannot start.
   *
   * @return the exit code
   * @throws LogRefusedException if the Raft log refuses to start
   * @throws IOException if the control socket cannot be created
   */
  int run() throws IOException, LogRefusedException, InterruptedException {
    CompletableFuture<Void> stopped = new CompletableFuture<>();
    Runtime.getRuntime()
        .addShutdownHook(Threads.newThread("shutdown", () -> requestStopAndAwaitShutdown(stopped)));
    try (SystemdNotifier systemd = SystemdNotifier.start(System.getenv())) {
      String writeFailure = null;
      Duration pause = MIN_PAUSE;
      do {
        FreeDiskSpaceWaiter disk = new FreeDiskSpaceWaiter(settings);
        AtomixLog raft = createLog(settings);
        if (writeFailure != null) {
          raft.startPaused(writeFailure, pause);
          pause = Collections.min(List.of(pause.multipliedBy(2), MAX_PAUSE));
        }
        long stableNanos = System.nanoTime() + STABLE_RUN.toNanos();
        try {
          writeFailure = runMemberUntilStopped(raft, disk, systemd);
          if (writeFailure == null) {
            break;
          }
        } catch (LogRefusedException e) {
          if (!disk.isFreeSpaceBelowConfiguredMinimum()) {
            throw e;
          }
          systemd.setStatusSupplier(
              () -> SystemdNotifier.DaemonStatusReport.running(disk.waitingForSpaceMessage()));
          disk.awaitFreeSpace(exitCode);
        }
        if (System.nanoTime() - stableNanos >= 0) {
          pause = MIN_PAUSE;
        }
      } while (!exitCode.isDone());
      return exitCode.getNow(ExitCode.INTERNAL);
    } finally {
      stopped.complete(null);
    }
  }

  /**
   * Starts this cluster member and blocks until it stops. Returns the reason if a failed write has
   * halted it, and null if the daemon must exit.
   */
  private @Nullable String runMemberUntilStopped(
      AtomixLog raft, FreeDiskSpaceWaiter disk, SystemdNotifier systemd)
      throws IOException, LogRefusedException, InterruptedException {
    Process markerProcess = null;
    ConfigurationMonitor configuration = new ConfigurationMonitor(files.configFile(), settings);
    ReloadHandler reload =
        new ReloadHandler(
            files.configFile(), settings, this::replaceSettings, configuration::onReload);
    try (configuration;
        HookRunner hooks = startHooks();
        OptionalServices optionalServices = new OptionalServices(settings, hooks);
        SyncNode node =
            new SyncNode(
                settings.node(), raft, settings.kinds(), optionalServices.clusterServices());
        LegacyCompatibilityServices legacy = new LegacyCompatibilityServices(settings, node);
        ControlSockets control = openControlSockets(node, legacy, optionalServices, reload)) {
      node.onChange(hooks);
      node.onChange(legacy);
      node.onChange(observer);
      node.show(hooks);
      node.show(legacy);
      node.show(control);
      node.show(files);
      node.show(configuration);
      systemd.setStatusSupplier(
          () -> SystemdNotifier.DaemonStatusReport.starting("Replaying the Raft log"));
      StagedBackup backup = new StagedBackup(settings.node().dataDirectory());
      backup.start(node);
      for (OptionalServiceControl part : optionalServices.configuredOptionalServices()) {
        node.show(part);
        if (part instanceof FileSetControlAndMonitoring sets) {
          registerFileSetReloadCallbacks(reload, sets);
        }
      }
      // keepalived treats a process named "ssyncd" as proof that the daemon is running, so set that
      // name only after the member has started. Setting it earlier would cause two problems. First,
      // "ssyncd --check" could count as a running daemon. Second, keepalived could trust the stale
      // track file that the previous daemon left behind.
      if (setsProcessName) {
        ProcessRenamer.renameCurrentProcess("ssyncd");
        Path link = settings.control().socket().resolveSibling("ssyncd");
        markerProcess =
            ProcessRenamer.startHelperProcessForKeepalived(System.getProperty("os.version"), link);
      }
      Supplier<@Nullable MetricsServer> metricsStarter =
          () -> startMetricsServer(node, hooks, legacy, optionalServices);
      reload
          .registerComponent(Reload.HOOKS, (next, changed) -> hooks.reconfigure(next.hooks()))
          .registerComponent(
              Reload.CONTROL_SOCKET, (next, changed) -> control.reconfigure(next.control()))
          .registerComponent(
              Reload.METRICS, (next, changed) -> restartMetricsServer(metricsStarter))
          .registerComponent(
              Reload.REPLICATION,
              (next, changed) ->
                  node.exchange(next.node(), next.kinds(), new ReconnectOnReloadPolicy(changed)));
      synchronized (this) {
        metrics = metricsStarter.get();
      }
      control.start();
      legacy.start();
      configuration.start();
      String name = settings.node().name();
      log.info(
          "Member {} has started. Its control socket is {}.", name, settings.control().socket());
      systemd.setStatusSupplier(SystemdStatusSupplier.of(node));
      CompletableFuture<String> halted = node.halted();
      CompletableFuture<Object> stopping = CompletableFuture.anyOf(exitCode, halted);
      backup.deleteOnceJoined(node, stopping);
      Object unused = stopping.get();
      // Check the free disk space before the member is closed. Space may be freed during the
      // shutdown, which would hide that a full disk caused the stop.
      String writeFailure = exitCode.isDone() ? null : findWriteFailure(raft, disk, halted.join());
      if (writeFailure == null) {
        systemd.notifyStopping();
      }
      if (exitCode.isDone()) {
        awaitWithdrawal(halted);
        replicateNewNftMaps(node);
      }
      closeMetrics();
      if (!exitCode.isDone()) {
        log.error("Member {} stopped because of an error: {}", name, halted.join());
      }
      return writeFailure;
    } catch (ExecutionException e) {
      throw new IllegalStateException(e.getCause());
    } finally {
      if (markerProcess != null) {
        markerProcess.destroy();
      }
    }
  }

  /**
   * Any other halt on a nearly full disk also counts as a failed write, unless the log was paused.
   * Such a halt would recur at each restart.
   */
  private static @Nullable String findWriteFailure(
      AtomixLog raft, FreeDiskSpaceWaiter disk, String haltReason) {
    return raft.writeFailure() != null || (!raft.isPaused() && disk.isFreeSpaceTooLowToRestart())
        ? haltReason
        : null;
  }

  /**
   * Applies an {@code nft} section that was added to the file, if this member serves. The shutdown
   * then commits the maps' elements before it hands over. After the restart it would be too late,
   * because the successor would already have sent the clients to other backends.
   */
  private void replicateNewNftMaps(SyncNode node) throws InterruptedException {
    Path file = files.configFile();
    if (file == null || replicatesNft(settings) || node.status().state() != NodeState.INGESTING) {
      return;
    }
    Settings next;
    try {
      next = SettingsFile.read(file);
    } catch (SettingsException e) {
      log.warn("{} is invalid, so the daemon cannot restart. Run ssyncd --check.", file);
      return;
    }
    // A feed that the edit has removed must still commit its last changes.
    if (!replicatesNft(next) || !next.node().feeds().containsAll(settings.node().feeds())) {
      return;
    }
    log.info("{} now enables nft. Replicating the maps' elements before stopping.", file);
    try {
      node.exchange(next.node(), next.kinds(), feed -> false);
    } catch (RuntimeException e) {
      log.error("The nft section cannot be applied. The daemon stops without its elements.", e);
      return;
    }
    long deadline = System.nanoTime() + NFT_START_TIMEOUT.toNanos();
    while (System.nanoTime() - deadline < 0 && isAboutToIngestNft(node.status())) {
      Thread.sleep(DRAIN_POLL_MILLIS);
    }
  }

  private static boolean replicatesNft(Settings settings) {
    return settings.node().feeds().stream().anyMatch(feed -> feed.kind() == Kind.NFT);
  }

  private static boolean isAboutToIngestNft(NodeStatus status) {
    return status.state() == NodeState.INGESTING
        && status.feeds().stream()
            .noneMatch(each -> each.feed().kind() == Kind.NFT && each.ingesting());
  }

  /** Keeps replicating until no upstream balancer sends clients here any more. */
  private void awaitWithdrawal(CompletableFuture<String> halted) throws InterruptedException {
    drain.begin(System.nanoTime());
    if (!drain.isOver(System.nanoTime())) {
      log.info(
          "Waiting up to {} s for the upstream balancer to withdraw this one.",
          UpstreamDrain.MAX_TIME.toSeconds());
    }
    while (!halted.isDone() && !drain.isOver(System.nanoTime())) {
      Thread.sleep(DRAIN_POLL_MILLIS);
    }
  }

  /**
   * Stores the reloaded settings, so that a restart of the member within this process uses them.
   */
  private void replaceSettings(Settings next) {
    settings = next;
    files.updateSettings(next);
  }

  /**
   * Registers a reload callback for each configured file set. Adding a file set or changing its
   * path needs a restart.
   */
  private void registerFileSetReloadCallbacks(
      ReloadHandler reload, FileSetControlAndMonitoring sets) {
    LogConfig log = settings.node().log();
    for (FileSet set : settings.files().orElse(List.of())) {
      boolean replicatedHere = set.isReplicatedTo(log.member(), log.self().witness());
      reload.registerComponent(
          Reload.FILE_SET,
          ConfigUtil.joinPath("files", "sets", set.name()) + ".",
          (next, changed) -> {
            // A member that does not replicate this file set has nothing to reconfigure. On such a
            // member, the reload succeeds without any effect.
            if (replicatedHere) {
              sets.applyReloadedFileSetSettings(set, next.files().orElse(List.of()));
            }
          });
    }
  }

  private ControlSockets openControlSockets(
      SyncNode node,
      LegacyCompatibilityServices legacy,
      OptionalServices optionalServices,
      ReloadHandler reload)
      throws IOException {
    boolean pair = settings.node().log().pairing().isPresent();
    ControlDispatcher dispatcher =
        pair
            ? ControlDispatcher.forPairMode(node, this::requestStop)
            : new ControlDispatcher(
                node,
                this::requestStop,
                optionalServices::summaries,
                optionalServices::mayHoldFileSetHistory,
                optionalServices.extraTimeForLeadershipTransfer());
    dispatcher.register(legacy.handlersByName());
    dispatcher.register(optionalServices.controlHandlers());
    dispatcher.register(Map.of("reload", reload));
    legacy.setRequestDispatcher(dispatcher);
    return new ControlSockets(settings.control(), dispatcher);
  }

  private HookRunner startHooks() {
    LogConfig log = settings.node().log();
    return new HookRunner(settings.hooks(), log.member(), log.cluster()).start();
  }

  private synchronized void restartMetricsServer(Supplier<@Nullable MetricsServer> metricsStarter)
      throws IOException {
    closeMetrics();
    metrics = metricsStarter.get();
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

  private @Nullable MetricsServer startMetricsServer(
      SyncNode node,
      HookRunner hooks,
      LegacyCompatibilityServices legacy,
      OptionalServices optionalServices) {
    if (settings.metrics().isEmpty()) {
      return null;
    }
    try {
      InetSocketAddress listen = settings.metrics().get();
      StatusPageData overview = new StatusPageData(node, optionalServices::summaries);
      List<MultiCollector> collectors = new ArrayList<>();
      collectors.add(() -> DaemonMetrics.ofHooks(hooks.runCountsByEventAndResult()));
      collectors.add(() -> DaemonMetrics.ofStandbySync(node.followed()));
      collectors.add(() -> DaemonMetrics.ofLogFlush(node.longestLogFlush()));
      collectors.add(legacy.createMetricsCollector());
      optionalServices
          .configuredOptionalServices()
          .forEach(part -> collectors.add(part.metricsCollector()));
      MetricsServer server =
          new MetricsServer(
              listen,
              new StatusPage(
                  listen.getHostString(), overview::currentStatus, overview::currentChartValues),
              new ReadyEndpoint.Balancer(node::findReasonToWithdraw, node::servingRank, drain),
              node::stalled,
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
          ErrorText.describe(e));
      return null;
    }
  }

  /**
   * Runs as the shutdown hook, and delays the JVM's exit until the main thread has closed its
   * resources.
   */
  private void requestStopAndAwaitShutdown(CompletableFuture<Void> stopped) {
    // Block the JVM's exit until the daemon has shut down cleanly, even if "ssyncdctl quit" began
    // the shutdown. An earlier exit would drop the connection to Pound abruptly, which makes Pound
    // stop sending session events.
    requestStop();
    stopped.join();
  }

  /**
   * Creates a member without starting it.
   *
   * @param services additional replicated services, such as file sets
   */
  private static AtomixLog createLog(Settings settings) {
    return new AtomixLog(
        settings.node().log(), AtomixTuning.defaults().withMinFreeBytes(settings.minFreeBytes()));
  }
}
