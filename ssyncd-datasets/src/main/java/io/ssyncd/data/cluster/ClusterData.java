package io.ssyncd.data.cluster;

import io.ssyncd.data.DataConfig;
import io.ssyncd.data.DataDriver;
import io.ssyncd.data.DataException;
import io.ssyncd.data.Dataset;
import io.ssyncd.data.DatasetStatus;
import io.ssyncd.data.Datasets;
import io.ssyncd.data.Generation;
import io.ssyncd.data.Writers;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.Outcome;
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
import org.jspecify.annotations.Nullable;

/**
 * Connects a member's dataset replication to the Raft log as an additional state machine. A witness
 * stores only the dataset catalogues, and no data.
 */
public final class ClusterData implements ClusterService, Datasets {
  /** Identifies this service's entries in the Raft log. See {@link ClusterService#code}. */
  public static final int CODE = 129;

  private final DataConfig config;
  private final LogConfig member;
  private final Function<Dataset, DataDriver> drivers;
  private final Writers writers;
  private final CatalogueTable table = new CatalogueTable();
  private volatile @Nullable HostSets sets;

  private interface Step {
    void run() throws IOException;
  }

  /** Creates the service. Replication begins when the member starts. */
  public ClusterData(
      DataConfig config, LogConfig member, Function<Dataset, DataDriver> drivers, Writers writers) {
    this.config = config;
    this.member = member;
    this.drivers = drivers;
    this.writers = writers;
  }

  private HostSets sets() {
    return Objects.requireNonNull(sets, "dataset replication has not started yet");
  }

  @Override
  public int code() {
    return CODE;
  }

  @Override
  public void start(ClusterLink link) {
    sets =
        new HostSets(
            new Cluster(config, member, link, table),
            member.self().witness() ? List.of() : config.sets(),
            drivers,
            writers);
    sets().begin();
  }

  @Override
  public Generation start(String set, boolean force) throws IOException {
    return Waits.result(sets().loop(set).start(force));
  }

  @Override
  public Generation snapshot(String set) throws IOException {
    return sets().snapshot(set).newest();
  }

  @Override
  public Generation pull(String set) throws IOException {
    return Waits.result(sets().loop(set).pull());
  }

  @Override
  public List<String> drop(String name, boolean dryRun) throws IOException {
    for (SetLoop loop : sets().loops.values()) {
      if (loop.facts().aside().contains(name)) {
        return Waits.result(loop.drop(name, dryRun));
      }
    }
    throw DataException.refused(
        "no preserved copy has that name on "
            + member.member()
            + ". A member that has preserved copies shows the warning data-aside. Run ssyncdctl"
            + " data on that member to list them");
  }

  @Override
  public List<DatasetStatus> status() {
    return sets().view.names().stream().map(sets().view::status).toList();
  }

  @Override
  public List<Warning> warnings() {
    return sets().warnings();
  }

  @Override
  public CompletionStage<Void> promoted(long epoch, WriteOrder.Fence fence) {
    return CompletableFuture.allOf(
        sets().loops.values().stream()
            .map(loop -> loop.promoted(epoch, fence))
            .toArray(CompletableFuture[]::new));
  }

  @Override
  public Map<String, Readiness> readiness() {
    HostSets host = sets;
    Map<String, Readiness> subjects = new TreeMap<>();
    if (host == null || member.self().witness()) {
      return subjects;
    }
    for (String set : host.view.names()) {
      Catalogue catalogue = table.of(set);
      SetLoop loop = host.loops.get(set);
      if (catalogue != null) {
        subjects.put(
            "dataset " + set,
            loop == null
                ? Readiness.unavailable("the dataset is missing from data.sets on this member")
                : loop.readiness(catalogue, host.view.isIncomplete(set, catalogue)));
      }
    }
    return subjects;
  }

  @Override
  public long lag(String of) {
    return sets().view.names().stream()
        .flatMap(set -> sets().catalogue(set).stream())
        .mapToLong(
            now -> now.generations().stream().filter(each -> each.isAfter(now.heldBy(of))).count())
        .sum();
  }

  @Override
  public CompletionStage<Void> beforeTransfer(String heir) {
    return inBackground(() -> sets().prepareHeir(heir));
  }

  @Override
  public CompletionStage<Void> afterTransfer(String heir) {
    return inBackground(() -> sets().awaitLive(heir));
  }

  private static CompletionStage<Void> inBackground(Step step) {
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
  public CompletableFuture<byte[]> answer(String from, byte[] question) {
    return CompletableFuture.failedFuture(
        new IOException("dataset requests must be sent to data.port, not to the cluster port"));
  }

  @Override
  public Outcome apply(long index, byte[] entry) {
    return table.apply(entry, sets().cluster.epoch());
  }

  @Override
  public long stateDigest() {
    return table.digest();
  }

  @Override
  public void writeSnapshot(OutputStream to) throws IOException {
    to.write(table.snapshot());
  }

  @Override
  public void readSnapshot(InputStream from) throws IOException {
    table.restore(from.readAllBytes());
  }

  @Override
  public void close() {
    Optional.ofNullable(sets).ifPresent(HostSets::close);
  }
}
