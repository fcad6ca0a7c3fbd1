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

/** Members a, b and so on with one set, {@code web}; those called w are witnesses. */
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

  /** Who has reloaded, in order. */
  final List<String> reloads = FakeHost.log();

  private final Map<String, ClusterFiles> files = new TreeMap<>();
  private final Path directory;
  private final boolean auto;

  /** The {@code only} patterns of the members that start from now on. */
  List<String> only = List.of();

  FilesCluster(Path directory, boolean auto, String... names) throws LogRefusedException {
    this.directory = directory;
    this.auto = auto;
    nodes = new TestCluster(directory, names);
    nodes.services = this::files;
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
    return setExcluding();
  }

  /** The set with other excludes. */
  FileSet setExcluding(String... names) {
    return new FileSet(
        SET,
        Path.of("/srv/web"),
        List.of(),
        List.of("check"),
        List.of("reload"),
        auto,
        List.of(names),
        Duration.ZERO,
        100,
        only);
  }

  private List<ClusterService> files(String name) {
    FakeHost host = hosts.getOrDefault(name, new FakeHost(name, reloads));
    FakeHost.Process process = host.start(set());
    List<FileSet> sets = hosts.containsKey(name) ? List.of(set()) : List.of();
    ClusterFiles made =
        new ClusterFiles(sets, set -> process.of(set), process, stateDirectory(name), TUNING);
    files.put(name, made);
    return List.of(made);
  }

  /** Where a member remembers how its sets stand; it makes that itself. */
  Path stateDirectory(String name) {
    return directory.resolve("files-" + name);
  }

  FakeHost host(String name) {
    return hosts.get(name);
  }

  ClusterFiles sets(String name) {
    return files.get(name);
  }

  CompletableFuture<FileSetVersion> publish(String by) {
    return sets(by).publish(SET, Optional.empty(), "", false, false);
  }

  /** Writes a file there, publishes the tree, and waits for what becomes of it. */
  FileSetVersion publish(String by, String path, String text) {
    host(by).edit(path, text);
    return publish(by).orTimeout(30, TimeUnit.SECONDS).join();
  }

  boolean isUp(String name) {
    return nodes.nodes.containsKey(name);
  }

  /** Ends a member as the death of its process would. */
  void kill(String name) {
    host(name).start(set());
    files.remove(name).close();
    nodes.log.crash(name);
    nodes.stop(name);
  }

  void restart(String name) throws LogRefusedException {
    nodes.start(name);
  }

  /** The living hold the same, and their services have read it. */
  void awaitEqual(Collection<String> members) {
    await("equal trees on " + members)
        .atMost(TestCluster.PATIENCE)
        .pollInterval(Duration.ofMillis(5))
        .until(() -> isEqual(members));
  }

  boolean isEqual(Collection<String> members) {
    FakeHost first = host(members.iterator().next());
    return first.version() != 0
        && members.stream()
            .map(this::host)
            .allMatch(
                host ->
                    host.version() == first.version()
                        && host.live().equals(first.live())
                        && host.service().equals(first.live()));
  }

  /** Who has the service address, by the word of each member. */
  Map<String, String> vipHolderByMember() {
    Map<String, String> holders = new TreeMap<>();
    files.forEach(
        (name, its) ->
            its.requireStarted().shared().link().members().stream()
                .filter(ClusterLink.Member::holdsAddress)
                .forEach(member -> holders.put(name, member.name())));
    return holders;
  }

  /** A member holds the current version, and knows of none that is on its way. */
  void awaitVersion(String member) {
    awaitThat(
        member + " is there",
        () -> {
          FileSetStatus status = sets(member).status().get(0);
          return status.coming() == null && host(member).version() == status.current().number();
        });
  }

  static void awaitThat(String what, Callable<Boolean> is) {
    await(what).atMost(TestCluster.PATIENCE).pollInterval(Duration.ofMillis(5)).until(is);
  }

  @Override
  public void close() {
    files.values().forEach(ClusterFiles::close);
    nodes.close();
  }
}
