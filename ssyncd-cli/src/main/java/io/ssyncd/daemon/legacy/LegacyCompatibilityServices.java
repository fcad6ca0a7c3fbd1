package io.ssyncd.daemon.legacy;

import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlRequestDispatcher;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.Warning;
import io.ssyncd.node.internal.NodeChange;
import io.ssyncd.node.internal.NodeChangeListener;
import io.ssyncd.node.internal.StatusPart;
import io.ssyncd.node.warning.LegacyPairWarning;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.sink.pair.BackupFigures;
import io.ssyncd.sink.pair.BackupListener;
import io.ssyncd.sink.pair.BackupListenerConfig;
import io.ssyncd.sink.pair.Stamps;
import io.ssyncd.sink.pound.PoundEndpoints;
import io.ssyncd.sink.recent.RecentEndpoints;
import io.ssyncd.source.pair.ImportOptions;
import io.ssyncd.source.pair.PairEncoder;
import io.ssyncd.source.pound.FarmConfig;
import io.ssyncd.source.pound.FarmConfigException;
import io.ssyncd.source.pound.PoundLinkConfig;
import io.ssyncd.source.recent.JiffiesMoment;
import io.ssyncd.source.recent.KernelTables;
import io.ssyncd.table.state.TableListener;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the services for the legacy C++ ssyncd (import, legacy backups and the legacy control
 * socket) and reports their status.
 */
public final class LegacyCompatibilityServices
    implements StatusPart, NodeChangeListener, AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(LegacyCompatibilityServices.class);

  private final Settings settings;
  private final SyncNode node;
  private final ImportHandler imports;
  private ControlRequestDispatcher requestHandler =
      (request, reply) -> reply.sendError(ExitCode.TRY_AGAIN, "the daemon is starting");
  private volatile NodeState state = NodeState.FOLLOWER;
  private volatile @Nullable BackupListener backups;
  private volatile @Nullable LegacyControlSocket legacySocket;

  /** Creates the services without starting them. */
  public LegacyCompatibilityServices(Settings settings, SyncNode node) {
    this.settings = settings;
    this.node = node;
    this.imports = new ImportHandler(node, this::importOptions);
  }

  public Map<String, ControlHandler> handlersByName() {
    return Map.of("import", imports);
  }

  public LegacyPeerMetricsCollector createMetricsCollector() {
    return new LegacyPeerMetricsCollector(imports::latestReport, this::legacyBackupServerStats);
  }

  /** Must be called before {@link #start}. */
  public void setRequestDispatcher(ControlRequestDispatcher dispatcher) {
    requestHandler = dispatcher;
  }

  /**
   * Starts listening for connections from the legacy C++ programs, if configured: backup daemons
   * connect over TCP, and the legacy ssyncdctl connects to a Unix socket. The node must already be
   * running.
   */
  public void start() {
    Settings.Legacy wanted = settings.legacy();
    wanted
        .listen()
        .ifPresent(
            at ->
                backups =
                    new BackupListener(
                        new BackupListenerConfig(at, wanted.allow()),
                        node.table(),
                        new LegacyBackupChangeSource(),
                        createTimestampToJiffiesConverter(),
                        node.known(),
                        () -> isCaughtUpLeader(state)));
    wanted
        .socket()
        .ifPresent(path -> legacySocket = new LegacyControlSocket(path, requestHandler).start());
  }

  @Override
  public void changed(NodeChange change) {
    state = change.state();
    BackupListener now = backups;
    if (now != null) {
      now.look();
    }
  }

  private static boolean isCaughtUpLeader(NodeState state) {
    return state == NodeState.WRITING
        || state == NodeState.VERIFIED
        || state == NodeState.INGESTING;
  }

  private final class LegacyBackupChangeSource implements BackupListener.Changes {
    @Override
    public void onApplied(TableListener listener) {
      node.onApplied(listener);
    }

    @Override
    public void noMore(TableListener listener) {
      node.noMore(listener);
    }
  }

  private Stamps createTimestampToJiffiesConverter() {
    KernelTables kernel = new KernelTables(settings.kind(RecentEndpoints.class).config());
    return entry -> convertTimestampsToJiffies(entry, kernel.clock().moment());
  }

  private static long[] convertTimestampsToJiffies(
      RecentEntry entry, JiffiesMoment clockReference) {
    int count = Math.min(entry.stamps(), PairEncoder.MAX_STAMPS);
    long[] jiffies = new long[count];
    for (int i = 0; i < count; i++) {
      jiffies[i] = clockReference.toJiffies(entry.stampMs(entry.stamps() - count + i));
    }
    return jiffies;
  }

  private Optional<BackupFigures> legacyBackupServerStats() {
    return Optional.ofNullable(backups).map(BackupListener::figures);
  }

  @Override
  public List<Warning> warnings() {
    List<Warning> all = new ArrayList<>();
    imports
        .runningImportReport()
        .filter(report -> !report.connected() && report.seconds() > 5)
        .ifPresent(
            report ->
                all.add(
                    LegacyPairWarning.IMPORT_DISCONNECTED.createWarning(
                        "The session import cannot reach the legacy master "
                            + report.master()
                            + " and keeps retrying: "
                            + report.lastError())));
    BackupListener listener = backups;
    if (listener != null) {
      all.addAll(listener.warnings());
    }
    LegacyControlSocket socket = legacySocket;
    if (socket != null) {
      all.addAll(socket.warnings());
    }
    return all;
  }

  @Override
  public List<NodeStatus.QueueStatus> queues() {
    return legacyBackupServerStats()
        .map(
            figures ->
                List.of(
                    new NodeStatus.QueueStatus(
                        "old backups",
                        figures.waiting(),
                        figures.bound(),
                        figures.dropped().getOrDefault("too-slow", 0L))))
        .orElse(List.of());
  }

  @Override
  public void close() {
    BackupListener listener = backups;
    if (listener != null) {
      listener.close();
    }
    LegacyControlSocket socket = legacySocket;
    if (socket != null) {
      socket.close();
    }
  }

  private ImportOptions importOptions() {
    PoundEndpoints pound = settings.kind(PoundEndpoints.class);
    PoundLinkConfig linkConfig = pound.link("import");
    return ImportOptions.of(farm -> loadFarmConfig(pound, farm))
        .withDeleteHold(linkConfig.deleteHold())
        .withThinning(linkConfig.thinning())
        .withPlaces(node.known());
  }

  private static Optional<FarmConfig> loadFarmConfig(PoundEndpoints pound, String name) {
    Optional<Path> file = farmConfigPath(pound, name).filter(Files::exists);
    try {
      return file.isPresent() ? Optional.of(FarmConfig.read(file.get(), name)) : Optional.empty();
    } catch (FarmConfigException e) {
      log.warn(
          "The import cannot read {}, the configuration of farm {}: {}",
          file.orElseThrow(),
          name,
          e.getMessage());
      return Optional.empty();
    }
  }

  /**
   * Returns the path of the farm's pound.cfg. Returns empty if the legacy master sent a farm name
   * that is not valid in a path on this host.
   */
  static Optional<Path> farmConfigPath(PoundEndpoints pound, String farm) {
    try {
      return pound.configuration(farm);
    } catch (InvalidPathException e) {
      log.warn(
          "The import cannot read a pound.cfg for farm {}, because the farm's name is not valid in"
              + " a path: {}",
          TerminalEscaper.escape(farm),
          e.getReason());
      return Optional.empty();
    }
  }
}
