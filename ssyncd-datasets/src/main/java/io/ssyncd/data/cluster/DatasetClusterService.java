package io.ssyncd.data.cluster;

import io.ssyncd.data.Dataset;
import io.ssyncd.data.DatasetApplicationLifecycle;
import io.ssyncd.data.DatasetDriver;
import io.ssyncd.data.DatasetException;
import io.ssyncd.data.DatasetReplicationConfig;
import io.ssyncd.data.DatasetStatus;
import io.ssyncd.data.Datasets;
import io.ssyncd.data.Generation;
import io.ssyncd.data.stream.DataPort;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.StateMachine;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.node.ClusterLink;
import io.ssyncd.node.ClusterService;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.Warning;
import io.ssyncd.node.WriteOrder;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Connects a member's dataset replication to the Raft log as an additional state machine. A witness
 * (a member that only votes) stores the datasets' metadata, but none of their data.
 */
public final class DatasetClusterService implements ClusterService, Datasets {
  /** Identifies this service's entries in the Raft log. See {@link ClusterService#code}. */
  public static final int CODE = 129;

  private final DatasetReplicationConfig config;
  private final LogConfig logConfig;
  private final DataPort port;
  private final Function<Dataset, DatasetDriver> drivers;
  private final DatasetApplicationLifecycle applications;
  private final DatasetCatalogueTable table = new DatasetCatalogueTable(this::leaderEpoch);
  private volatile @Nullable ClusterLink cluster;
  private volatile @Nullable DatasetSupervisor supervisor;

  private interface IoTask {
    void run() throws IOException;
  }

  /** Replication begins when the member starts. */
  public DatasetClusterService(
      DatasetReplicationConfig config,
      LogConfig logConfig,
      DataPort port,
      Function<Dataset, DatasetDriver> drivers,
      DatasetApplicationLifecycle applications) {
    this.config = config;
    this.port = port;
    this.logConfig = logConfig;
    this.drivers = drivers;
    this.applications = applications;
  }

  /**
   * Creates the service for a member without a {@code data} section. It applies log entries even if
   * it is never started, and opens no port.
   */
  public static DatasetClusterService withoutDatasets(
      LogConfig logConfig,
      ClusterLink link,
      Function<Dataset, DatasetDriver> drivers,
      DatasetApplicationLifecycle applications) {
    DatasetReplicationConfig none = DatasetReplicationConfig.NONE;
    DatasetClusterService service =
        new DatasetClusterService(
            none, logConfig, new DataPort(none.port(), logConfig), drivers, applications);
    service.cluster = link;
    return service;
  }

  private long leaderEpoch() {
    return Objects.requireNonNull(cluster, "the member has not started yet").table().epoch();
  }

  private DatasetSupervisor requireRunningSupervisor() {
    return Objects.requireNonNull(supervisor, "dataset replication has not started yet");
  }

  @Override
  public Optional<StateMachine> createDetachedReplica(LongSupplier epoch) {
    return Optional.of(new DatasetCatalogueTable(epoch));
  }

  @Override
  public int code() {
    return CODE;
  }

  @Override
  public void start(ClusterLink link) {
    cluster = link;
    supervisor =
        new DatasetSupervisor(
            new DatasetClusterGateway(config, logConfig.member(), port, link, table),
            logConfig.self().witness() ? List.of() : config.sets(),
            drivers,
            applications);
    requireRunningSupervisor().start();
  }

  @Override
  public Generation startReplication(String set, boolean force) throws IOException {
    return BlockingWaits.awaitResult(
        requireRunningSupervisor().requireWorker(set).submitStartReplication(force));
  }

  @Override
  public Generation takeSnapshot(String set) throws IOException {
    return requireRunningSupervisor().takeSnapshotOnLeader(set).newest();
  }

  @Override
  public Generation updateLocalReplica(String set) throws IOException {
    return BlockingWaits.awaitResult(
        requireRunningSupervisor().requireWorker(set).submitPullSnapshot());
  }

  @Override
  public List<String> dropPreservedCopy(String name, boolean dryRun) throws IOException {
    for (DatasetWorker worker : requireRunningSupervisor().workers.values()) {
      if (worker.diskStatus().preservedCopies().contains(name)) {
        return BlockingWaits.awaitResult(worker.submitDropPreservedCopy(name, dryRun));
      }
    }
    throw DatasetException.refused(
        "no preserved copy has that name on "
            + logConfig.member()
            + ". A member that has preserved copies shows the warning data-aside. Run ssyncdctl"
            + " data on that member to list them");
  }

  @Override
  public List<DatasetStatus> status() {
    return requireRunningSupervisor().view.datasetNames().stream()
        .map(requireRunningSupervisor().view::status)
        .toList();
  }

  @Override
  public List<Warning> warnings() {
    return requireRunningSupervisor().warnings();
  }

  @Override
  public CompletionStage<Void> promoted(long epoch, WriteOrder.Fence fence) {
    return CompletableFuture.allOf(
        requireRunningSupervisor().workers.values().stream()
            .map(worker -> worker.onBecameLeader(epoch, fence))
            .toArray(CompletableFuture[]::new));
  }

  @Override
  public Map<String, Readiness> readiness() {
    DatasetSupervisor currentSupervisor = supervisor;
    Map<String, Readiness> subjects = new TreeMap<>();
    if (currentSupervisor == null || logConfig.self().witness()) {
      return subjects;
    }
    for (String set : currentSupervisor.view.datasetNames()) {
      DatasetCatalogue catalogue = currentSupervisor.cluster.findCatalogue(set);
      DatasetWorker worker = currentSupervisor.workers.get(set);
      if (catalogue != null) {
        subjects.put(
            "dataset " + set,
            worker == null
                ? Readiness.unavailable("the dataset is missing from data.sets on this member")
                : worker.failoverReadiness(
                    catalogue, currentSupervisor.view.leaderHasUnreplicatedPaths(set, catalogue)));
      }
    }
    return subjects;
  }

  @Override
  public long lag(String memberName) {
    return requireRunningSupervisor().view.datasetNames().stream()
        .flatMap(set -> requireRunningSupervisor().findCatalogue(set).stream())
        .mapToLong(
            now ->
                now.generations().stream()
                    .filter(each -> each.isAfter(now.newestCompleteGenerationOn(memberName)))
                    .count())
        .sum();
  }

  @Override
  public CompletionStage<Void> beforeTransfer(String successor) {
    return runInBackground(() -> requireRunningSupervisor().waitForSuccessorToCatchUp(successor));
  }

  @Override
  public CompletionStage<Void> afterTransfer(String successor) {
    return runInBackground(() -> requireRunningSupervisor().awaitDatasetsWritableOn(successor));
  }

  private static CompletionStage<Void> runInBackground(IoTask step) {
    CompletableFuture<Void> done = new CompletableFuture<>();
    Threads.startDaemon(
        "data",
        () -> {
          try {
            step.run();
            done.complete(null);
          } catch (IOException | RuntimeException e) {
            done.completeExceptionally(
                new LogUnavailableException(String.valueOf(e.getMessage()), e));
          }
        });
    return done;
  }

  @Override
  public CompletableFuture<byte[]> answer(String from, byte[] request) {
    return CompletableFuture.failedFuture(
        new IOException("dataset requests must be sent to data.port, not to the cluster port"));
  }

  @Override
  public Outcome apply(long index, byte[] entry) {
    return table.apply(index, entry);
  }

  @Override
  public long stateDigest() {
    return table.stateDigest();
  }

  @Override
  public void writeSnapshot(OutputStream to) throws IOException {
    table.writeSnapshot(to);
  }

  @Override
  public void readSnapshot(InputStream from) throws IOException {
    table.readSnapshot(from);
  }

  @Override
  public void close() {
    Optional.ofNullable(supervisor).ifPresent(DatasetSupervisor::close);
  }
}
