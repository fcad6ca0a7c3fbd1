package io.ssyncd.directories.cluster;

import io.ssyncd.data.stream.DataPort;
import io.ssyncd.directories.Directories;
import io.ssyncd.directories.DirectoryConfig;
import io.ssyncd.directories.DirectoryStatus;
import io.ssyncd.directories.disk.LogReserveKeeper;
import io.ssyncd.directories.replica.SharedDirectory;
import io.ssyncd.files.cluster.StickySessionActivityDetector;
import io.ssyncd.files.tree.FileProcessingThrottle;
import io.ssyncd.files.tree.NativeFiles;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.StateMachine;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.node.ClusterLink;
import io.ssyncd.node.ClusterService;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.Warning;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.node.warning.DirectoryWarning;
import io.ssyncd.node.warning.WarningSubjectNames;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a member's shared directories. It is a cluster service only for the member list, the notices
 * and the readiness. It never proposes an entry, and a service enters Raft snapshots, digests and
 * backups only with its first entry. Members may therefore add or drop it independently.
 */
public final class DirectoryClusterService implements ClusterService, Directories {
  /** Identifies this service's notices. See {@link ClusterService#code}. */
  public static final int CODE = 131;

  private static final Logger log = LoggerFactory.getLogger(DirectoryClusterService.class);
  private static final long TICK_MS = 250;

  private final List<DirectoryConfig> configured;
  private final LogConfig logConfig;
  private final DataPort port;
  private final Path indexDirectory;
  private final long indexMinFreeBytes;
  private final SortedMap<String, SharedDirectory> held = new ConcurrentSkipListMap<>();
  private final ScheduledExecutorService scheduler =
      Executors.newSingleThreadScheduledExecutor(Threads.daemonFactory("directories"));

  /** Null until {@link #start} has filled {@link #held}. */
  private volatile @Nullable DirectoryPeers peers;

  private volatile @Nullable Warning listenFailure;

  /**
   * Touches no disk. Replication begins when the member starts.
   *
   * @param configured all shared directories, including those that this member does not hold
   * @param indexMinFreeBytes the space that the indexes leave free for the Raft log
   */
  public DirectoryClusterService(
      List<DirectoryConfig> configured,
      LogConfig logConfig,
      DataPort port,
      Path indexDirectory,
      long indexMinFreeBytes) {
    this.configured = List.copyOf(configured);
    this.logConfig = logConfig;
    this.port = port;
    this.indexDirectory = indexDirectory;
    this.indexMinFreeBytes = indexMinFreeBytes;
  }

  public static boolean isHeldBy(DirectoryConfig config, String member, boolean witness) {
    return config.members().isEmpty() ? !witness : config.members().contains(member);
  }

  @Override
  public int code() {
    return CODE;
  }

  @Override
  public void start(ClusterLink link) {
    DirectoryPeers cluster = new DirectoryPeers(link, port, logConfig.member());
    FileProcessingThrottle throttle = new FileProcessingThrottle();
    throttle.setThrottlingCondition(
        new StickySessionActivityDetector(link.table(), System::nanoTime));
    Map<String, DirectoryPeers.Endpoint> endpoints = new HashMap<>();
    for (DirectoryConfig config : configured) {
      if (isHeldBy(config, logConfig.member(), logConfig.self().witness())) {
        SharedDirectory directory =
            new SharedDirectory(
                config,
                logConfig.member(),
                indexDirectory,
                indexMinFreeBytes,
                () -> cluster.openNetwork(config),
                throttle);
        held.put(config.name(), directory);
        endpoints.put(config.name(), new DirectoryPeers.Endpoint(config, directory::handle));
        directory.start();
      }
    }
    cluster.announce(configured);
    peers = cluster;
    if (!held.isEmpty()) {
      cluster.serve(endpoints);
      var unused =
          scheduler.scheduleWithFixedDelay(() -> tick(cluster), 0, TICK_MS, TimeUnit.MILLISECONDS);
      List<Path> paths =
          configured.stream()
              .filter(each -> held.containsKey(each.name()))
              .map(DirectoryConfig::path)
              .toList();
      var unusedReserve =
          scheduler.scheduleWithFixedDelay(
              new LogReserveKeeper(logConfig.directory(), paths, indexMinFreeBytes),
              0,
              TICK_MS,
              TimeUnit.MILLISECONDS);
    }
  }

  private void tick(DirectoryPeers cluster) {
    try {
      cluster.observe(System.nanoTime());
      port.ensureListening();
      listenFailure = null;
    } catch (IOException e) {
      listenFailure =
          DirectoryWarning.DIRECTORY_PORT.createWarning(
              "this member cannot listen on data.port "
                  + port.number()
                  + " ("
                  + e.getMessage()
                  + "), so its changes to shared directories are not replicated. Run ss -ltnp"
                  + " sport = :"
                  + port.number()
                  + " to find the process that uses the port.");
    } catch (RuntimeException e) {
      log.error("Unexpected error in the supervision of shared directories.", e);
    }
  }

  @Override
  public List<DirectoryStatus> status() {
    return held.values().stream().map(SharedDirectory::status).toList();
  }

  @Override
  public Map<String, Readiness> readiness() {
    Map<String, Readiness> subjects = new TreeMap<>();
    for (DirectoryHealth health : sampleHealth()) {
      String name = health.config().name();
      SharedDirectory directory = held.get(name);
      Optional<Readiness> readiness =
          directory == null
              ? health.readinessWithoutCopy()
              : Optional.of(health.readiness(directory.status()));
      readiness.ifPresent(its -> subjects.put(WarningSubjectNames.subjectForDirectory(name), its));
    }
    return subjects;
  }

  @Override
  public List<Warning> warnings() {
    List<Warning> all = new ArrayList<>();
    Optional.ofNullable(listenFailure).ifPresent(all::add);
    if (!held.isEmpty() && NativeFiles.hasWriterDetectionFailed()) {
      all.add(
          DirectoryWarning.DIRECTORY_WRITERS_UNDETECTED.createWarning(
              "this member could not detect whether a file was open for writing, so it may"
                  + " replicate partly written files. The daemon needs CAP_LEASE and a local file"
                  + " system. Fix that, then run systemctl restart ssyncd."));
    }
    for (DirectoryHealth health : sampleHealth()) {
      SharedDirectory directory = held.get(health.config().name());
      all.addAll(
          directory == null ? health.warningsWithoutCopy() : health.warnings(directory.status()));
    }
    return all;
  }

  private List<DirectoryHealth> sampleHealth() {
    DirectoryPeers cluster = peers;
    if (cluster == null) {
      return List.of();
    }
    return configured.stream()
        .map(config -> new DirectoryHealth(logConfig.member(), config, cluster.describe(config)))
        .toList();
  }

  @Override
  public Listing listKept(String name, String path, boolean conflicts) throws IOException {
    return require(name).listKept(path, conflicts);
  }

  @Override
  public Result dismissConflicts(String name, String path) throws IOException {
    return require(name).dismissConflicts(path);
  }

  @Override
  public Result emptyTrash(String name, String path) throws IOException {
    return require(name).emptyTrash(path);
  }

  @Override
  public Result restore(String name, String path, String id, Instant since) throws IOException {
    return require(name).restore(path, id, since);
  }

  @Override
  public Result refill(String name) throws IOException {
    return require(name).refill();
  }

  @Override
  public Result confirm(String name) throws IOException {
    return require(name).confirm();
  }

  @Override
  public Result choose(String name, String member) throws IOException {
    return require(name).choose(member);
  }

  @Override
  public Comparison verify(String name, boolean readContents) throws IOException {
    return require(name).verify(readContents);
  }

  private SharedDirectory require(String name) throws RefusedException {
    SharedDirectory directory = held.get(name);
    if (directory != null) {
      return directory;
    }
    for (DirectoryConfig config : configured) {
      if (config.name().equals(name)) {
        throw new RefusedException(
            logConfig.member()
                + " does not hold directory "
                + name
                + ". Run the command on "
                + (config.members().isEmpty()
                    ? "a balancer"
                    : String.join(" or ", config.members()))
                + ".");
      }
    }
    throw new RefusedException(
        "No shared directory has that name. Configured directories: "
            + String.join(", ", configured.stream().map(DirectoryConfig::name).toList())
            + ".");
  }

  /** Completes immediately, because every member can write at any time. */
  @Override
  public CompletionStage<Void> promoted(long epoch, WriteOrder.Fence fence) {
    return CompletableFuture.completedFuture(null);
  }

  @Override
  public CompletableFuture<byte[]> answer(String from, byte[] request) {
    return CompletableFuture.failedFuture(
        new IOException("requests about shared directories must be sent to data.port"));
  }

  /** Returns this stateless machine, so that a backup without a quorum still replays the log. */
  @Override
  public Optional<StateMachine> createDetachedReplica(LongSupplier epoch) {
    return Optional.of(this);
  }

  @Override
  public Outcome apply(long index, byte[] entry) {
    return Outcome.MALFORMED;
  }

  @Override
  public void writeSnapshot(OutputStream to) {
    // The service has no replicated state.
  }

  @Override
  public void readSnapshot(InputStream from) {
    // The service has no replicated state.
  }

  @Override
  public void close() {
    scheduler.shutdownNow();
    port.stopServing(DataPort.DIRECTORIES);
    held.values().forEach(SharedDirectory::close);
  }
}
