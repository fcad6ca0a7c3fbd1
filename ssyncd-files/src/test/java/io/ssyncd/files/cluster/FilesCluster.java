package io.ssyncd.files.cluster;

import static org.awaitility.Awaitility.await;

import io.ssyncd.files.FileSet;
import io.ssyncd.files.FileSetStatus;
import io.ssyncd.files.FileSetVersion;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.node.ClusterLink;
import io.ssyncd.node.ClusterService;
import io.ssyncd.node.TestCluster;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * An in-process test cluster that replicates one file set, {@code web}. Members whose names start
 * with "w" are witnesses.
 */
final class FilesCluster implements AutoCloseable {
  static final String SET = "web";

  private static final FileSetTimings TUNING =
      new FileSetTimings(
          Duration.ofMillis(10),
          Duration.ofMillis(5),
          Duration.ofMillis(200),
          Duration.ofMillis(700),
          Duration.ofSeconds(10),
          Duration.ofSeconds(10),
          Duration.ofMillis(50),
          Duration.ofMillis(300));

  final TestCluster nodes;
  final Map<String, FakeHost> hosts = new TreeMap<>();

  /** The names of the members whose service has reloaded, in reload order. */
  final List<String> reloads = FakeHost.newReloadLog();

  private final Map<String, FileSetClusterService> files = new TreeMap<>();
  private final Path directory;
  private final boolean autoPublish;

  /**
   * The value of the file set's {@code only} setting, which selects the replicated names. Applies
   * to members started afterwards.
   */
  List<String> only = List.of();

  FilesCluster(Path directory, boolean autoPublish, String... names) throws LogRefusedException {
    this.directory = directory;
    this.autoPublish = autoPublish;
    nodes = new TestCluster(directory, names);
    nodes.services = this::createFileSetServices;
    for (String name : names) {
      if (!name.startsWith("w")) {
        hosts.put(name, new FakeHost(name, reloads));
      }
    }
  }

  FilesCluster start() throws LogRefusedException {
    nodes.startAll();
    nodes.electAndAwaitIngest("a");
    return this;
  }

  private FileSet set() {
    return fileSetWithExcludes();
  }

  /** Returns the configuration of the test's file set with the given exclude patterns. */
  FileSet fileSetWithExcludes(String... names) {
    return new FileSet(
        SET,
        Path.of("/srv/web"),
        List.of(),
        List.of("check"),
        List.of("reload"),
        autoPublish,
        List.of(names),
        Duration.ZERO,
        100,
        only);
  }

  private List<ClusterService> createFileSetServices(String name) {
    FakeHost host = hosts.getOrDefault(name, new FakeHost(name, reloads));
    FakeHost.Process process = host.start(set());
    List<FileSet> sets = hosts.containsKey(name) ? List.of(set()) : List.of();
    FileSetClusterService service =
        new FileSetClusterService(
            sets, set -> process.reopenWith(set), process, stateDirectory(name), TUNING);
    files.put(name, service);
    return List.of(service);
  }

  /**
   * Returns the directory in which the member persists its file set state. The member creates the
   * directory.
   */
  Path stateDirectory(String name) {
    return directory.resolve("files-" + name);
  }

  FakeHost host(String name) {
    return hosts.get(name);
  }

  FileSetClusterService sets(String name) {
    return files.get(name);
  }

  CompletableFuture<FileSetVersion> publish(String by) {
    return sets(by).publish(SET, Optional.empty(), "", false, false);
  }

  /**
   * Writes a file on the given member, publishes a version, and waits until the rollout has
   * succeeded or failed.
   */
  FileSetVersion editAndPublish(String by, String path, String text) {
    host(by).edit(path, text);
    return publish(by).orTimeout(30, TimeUnit.SECONDS).join();
  }

  boolean isUp(String name) {
    return nodes.nodes.containsKey(name);
  }

  /** Stops the member abruptly, as if its process had crashed. */
  void kill(String name) {
    host(name).start(set());
    files.remove(name).close();
    nodes.log.crash(name);
    nodes.stop(name);
  }

  void restart(String name) throws LogRefusedException {
    nodes.start(name);
  }

  /**
   * Waits until the given members have the same version and files, and their services have loaded
   * those files.
   */
  void awaitConvergence(Collection<String> members) {
    await("equal trees on " + members)
        .atMost(TestCluster.AWAIT_TIMEOUT)
        .pollInterval(Duration.ofMillis(5))
        .until(() -> hasConverged(members));
  }

  boolean hasConverged(Collection<String> members) {
    FakeHost first = host(members.iterator().next());
    return first.version() != 0
        && members.stream()
            .map(this::host)
            .allMatch(
                host ->
                    host.version() == first.version()
                        && host.liveFiles().equals(first.liveFiles())
                        && host.filesLoadedByService().equals(first.liveFiles()));
  }

  /** Returns the VIP holder as seen by each member, keyed by the observing member's name. */
  Map<String, String> vipHolderByMember() {
    Map<String, String> holders = new TreeMap<>();
    files.forEach(
        (name, service) ->
            service.localFileSetsOrThrow().sharedDependencies().link().members().stream()
                .filter(ClusterLink.Member::holdsAddress)
                .forEach(member -> holders.put(name, member.name())));
    return holders;
  }

  /** Waits until the member has applied the current version and knows of no rollout in progress. */
  void awaitCurrentVersion(String member) {
    awaitThat(
        member + " is there",
        () -> {
          FileSetStatus status = sets(member).status().get(0);
          return status.versionBeingRolledOut() == null
              && host(member).version() == status.current().number();
        });
  }

  static void awaitThat(String description, Callable<Boolean> condition) {
    await(description)
        .atMost(TestCluster.AWAIT_TIMEOUT)
        .pollInterval(Duration.ofMillis(5))
        .until(condition);
  }

  @Override
  public void close() {
    files.values().forEach(FileSetClusterService::close);
    nodes.close();
  }
}
