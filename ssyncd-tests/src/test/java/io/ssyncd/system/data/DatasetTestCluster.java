package io.ssyncd.system.data;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.io.InputStream;
import java.net.Proxy;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/**
 * A test cluster whose balancers replicate one dataset, each on its own {@link DatasetTestDisk}.
 * The script {@code data/program} simulates an application that the hooks start and stop. The
 * script {@code data/tool} wraps zfs and btrfs so that tests can block those commands. Leadership
 * may move at any time.
 */
final class DatasetTestCluster implements AutoCloseable {
  /**
   * The size of the dataset's first file. A member that fetched fewer bytes must have used
   * incremental transfers.
   */
  static final int INITIAL_FILE_BYTES = 4_000_000;

  private static final int METRICS_PORT = 9777;

  private final Path dir;
  private final Map<String, DatasetTestDisk> disks = new LinkedHashMap<>();
  final DaemonCluster cluster;

  /**
   * Configures the cluster without starting it. Members whose names begin with "w" are witnesses.
   */
  DatasetTestCluster(Path dir, Function<Path, DatasetTestDisk> kind, String... names)
      throws IOException {
    this.dir = dir;
    Files.createDirectories(dir.resolve("written").resolve(DatasetTestDisk.CHILD));
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .setMemberNames(names)
            .enableTls()
            .addConfigLine("data { every = 5 s, min-free = 0 %, limit = off }")
            .addConfigLine("hooks.timeout = 60 s");
    List<Host> hosts = new ArrayList<>();
    for (Host host : Host.createLoopbackHosts(names.length)) {
      String name = names[hosts.size()];
      DatasetTestDisk disk = kind.apply(hostDirectory(name));
      disks.put(name, disk);
      installScript("program", hostDirectory(name).resolve("program"));
      installScript("tool", hostDirectory(name).resolve("zfs"));
      installScript("tool", hostDirectory(name).resolve("btrfs"));
      List<String> before = new ArrayList<>(disk.host.commandPrefixToEnterMountNamespace());
      before.addAll(
          List.of("sh", "-c", "PATH=$0:$PATH; exec \"$@\"", hostDirectory(name).toString()));
      hosts.add(new Host(host.address(), before));
      spec.addMemberConfigLine(
              name, "data.sets.%s { %s }".formatted(DatasetTestDisk.SET, disk.configSettings()))
          .addMemberConfigLine(
              name, "metrics.listen = \"%s:%d\"".formatted(host.address(), METRICS_PORT));
      for (String hook : List.of("data-live", "draining", "follower")) {
        spec.addMemberConfigLine(
            name,
            "hooks.%s = [\"%s/program\", \"%s\"]"
                .formatted(hook, hostDirectory(name), disk.livePath()));
      }
      if (name.startsWith("w")) {
        spec.markAsWitness(name);
      }
    }
    cluster = spec.onHosts(hosts).build();
  }

  private static void installScript(String resource, Path as) throws IOException {
    try (InputStream text = DatasetTestCluster.class.getResourceAsStream("/data/" + resource)) {
      Files.copy(text, as);
    }
    Files.setPosixFilePermissions(as, PosixFilePermissions.fromString("rwxr-xr-x"));
  }

  /**
   * Creates the dataset on the first member, starts the daemons, and runs {@code ssyncdctl data
   * start} on that member.
   */
  void startWithDataset() {
    TestClusterMember first = cluster.members().get(0);
    disk(first).create();
    disk(first)
        .runShell(
            "head -c %d /dev/urandom | tee www/bulk >%s/written/bulk"
                .formatted(INITIAL_FILE_BYTES, dir))
        .assertSuccess();
    cluster.start().awaitLeader();
    cluster.awaitThat("it asks for a start", () -> first.hasWarning("data-not-started"));
    cluster.awaitThat(
        "the set is started",
        () -> {
          transferLeadershipTo(first);
          return status(first).hasNonNull("live")
              || first.runCtl("data", "start", DatasetTestDisk.SET).exitCode() == 0;
        });
  }

  private Path hostDirectory(String member) {
    return dir.resolve(member + ".own");
  }

  /**
   * Returns the path of a flag file through which the test and the scripts of one member signal
   * each other.
   */
  Path flagFile(TestClusterMember member, String name) {
    return hostDirectory(member.name()).resolve(name);
  }

  /** Returns the path of a flag file that the test shares with the scripts of all members. */
  Path flagFile(String name) {
    return dir.resolve(name);
  }

  DatasetTestDisk disk(TestClusterMember member) {
    return disks.get(member.name());
  }

  /** Returns the running members, excluding witnesses. */
  List<TestClusterMember> balancers() {
    return cluster.runningMembers().stream().filter(each -> !each.name().startsWith("w")).toList();
  }

  TestClusterMember otherBalancer(TestClusterMember than) {
    return balancers().stream().filter(each -> each != than).findFirst().orElseThrow();
  }

  /**
   * Kills the member's daemon with SIGKILL, stops its simulated application, and releases any
   * blocked zfs or btrfs command.
   */
  void kill(TestClusterMember member) throws IOException {
    member.kill();
    Files.deleteIfExists(flagFile(member, "runs"));
    Files.deleteIfExists(flagFile(member, "held"));
  }

  /** Returns the member on which the test is blocking a zfs or btrfs command, if any. */
  Optional<TestClusterMember> memberWithBlockedCommand() {
    return balancers().stream().filter(each -> Files.exists(flagFile(each, "held"))).findFirst();
  }

  /**
   * Sends a control request and returns its result, or empty if the daemon rejects the request or
   * does not respond.
   */
  static Optional<JsonNode> tryRequest(TestClusterMember member, ObjectNode request) {
    try {
      return Optional.of(
              ControlSocketClient.send(member.controlSocket(), request, DaemonCluster.TIMEOUT))
          .filter(reply -> reply.exitCode() == 0)
          .map(ControlSocketClient.Reply::result);
    } catch (IOException unavailable) {
      return Optional.empty();
    }
  }

  /** Repeats a control request until it succeeds, and returns its result. */
  JsonNode retryUntilSuccess(TestClusterMember member, ObjectNode request) {
    return cluster.await(member.name() + " does " + request, () -> tryRequest(member, request));
  }

  static ObjectNode datasetRequest(String command) {
    return ControlSocketClient.newRequest(command).put("set", DatasetTestDisk.SET);
  }

  void transferLeadershipTo(TestClusterMember member) {
    retryUntilSuccess(member, switchToMasterRequest());
  }

  /** Sends one request to transfer leadership to the member, without waiting for the response. */
  static CompletableFuture<?> requestLeadershipAsync(TestClusterMember to) {
    return sendAsync(to, switchToMasterRequest());
  }

  /**
   * Requests a dataset snapshot without waiting for the response. Otherwise the leader would take
   * one a few seconds later.
   */
  CompletableFuture<?> requestSnapshotAsync() {
    return sendAsync(awaitServing(), datasetRequest("data-snapshot"));
  }

  private static CompletableFuture<?> sendAsync(TestClusterMember member, ObjectNode request) {
    return CompletableFuture.supplyAsync(
        () -> tryRequest(member, request), task -> new Thread(task, "request").start());
  }

  private static ObjectNode switchToMasterRequest() {
    return ControlSocketClient.newRequest("switch").put("to", "master");
  }

  /**
   * Turns maintenance mode {@code on} or {@code off}. A member in maintenance mode does not become
   * the leader.
   */
  void setMaintenanceMode(TestClusterMember member, String to) {
    retryUntilSuccess(member, ControlSocketClient.newRequest("maintenance").put("to", to));
  }

  /** Returns the dataset's section of the member's {@code status} response. */
  static JsonNode status(TestClusterMember member) {
    return member.status().orElse(MissingNode.getInstance()).path("data").path(0);
  }

  /**
   * Returns the entry for a member's replica in a dataset status, or a missing node if there is no
   * entry.
   */
  static JsonNode replicaStatus(JsonNode status, TestClusterMember of) {
    return elementsOf(status.path("copies"))
        .filter(copy -> copy.path("member").asText().equals(of.name()))
        .findFirst()
        .orElse(MissingNode.getInstance());
  }

  static List<String> preservedCopyNames(TestClusterMember member) {
    return elementsOf(status(member).path("aside")).map(JsonNode::asText).toList();
  }

  private static Stream<JsonNode> elementsOf(JsonNode array) {
    return StreamSupport.stream(array.spliterator(), false);
  }

  /**
   * Returns the number of dataset bytes that the member has fetched since its daemon started,
   * according to its metrics.
   */
  static long pulledBytes(TestClusterMember member) throws IOException {
    URI page = URI.create("http://" + member.host().address() + ":" + METRICS_PORT + "/metrics");
    try (InputStream in = page.toURL().openConnection(Proxy.NO_PROXY).getInputStream()) {
      return new String(in.readAllBytes(), StandardCharsets.UTF_8)
          .lines()
          .filter(line -> line.startsWith("ssyncd_data_bytes_total"))
          .mapToLong(line -> (long) Double.parseDouble(line.substring(line.lastIndexOf(' '))))
          .findFirst()
          .orElseThrow();
    }
  }

  /**
   * Returns the leader if it has finished its promotion and the simulated application runs on it.
   */
  Optional<TestClusterMember> findServingLeader() {
    return balancers().stream()
        .filter(each -> Files.exists(flagFile(each, "runs")))
        .filter(
            each ->
                each.status().filter(s -> s.path("state").asText().equals("INGESTING")).isPresent())
        .findFirst();
  }

  TestClusterMember awaitServing() {
    return cluster.await("the program runs on the leader", this::findServingLeader);
  }

  /**
   * Makes the simulated application write a file of random bytes, on whichever member is serving.
   */
  void write(String file, int bytes) {
    cluster.await(
        file + " is written", () -> findServingLeader().filter(on -> tryWrite(on, file, bytes)));
  }

  /**
   * Makes the simulated application on a member write a file. Returns false if the application is
   * not running on that member.
   */
  boolean tryWrite(TestClusterMember on, String file, int bytes) {
    DatasetTestDisk disk = disk(on);
    ExternalCommand.ExitCodeAndOutput result =
        disk.host.run(
            flagFile(on, "program").toString(),
            disk.livePath().toString(),
            file,
            Integer.toString(bytes));
    assertThat(result.exitCode()).as("on %s: %s", on.name(), result).isIn(0, 75);
    return result.exitCode() == 0;
  }

  /** Returns the {@code sha256sum} lines of all files that the test has written to the dataset. */
  Set<String> expectedContents() {
    return disk(cluster.members().get(0)).contents(dir.resolve("written"));
  }

  /** Removes one file, given as its {@code sha256sum} line, from {@link #expectedContents}. */
  void removeExpectedFile(String line) throws IOException {
    Files.delete(dir.resolve("written").resolve(line.substring(line.indexOf("./"))));
  }

  /**
   * Waits until the replica on every running standby matches the leader's dataset and no standby
   * has files at the live path. Returns the dataset's contents.
   */
  Set<String> awaitReplicasInSync() {
    return cluster.await(
        "all copies are as the live set",
        () -> findServingLeader().flatMap(this::contentsIfReplicasMatch));
  }

  private Optional<Set<String>> contentsIfReplicasMatch(TestClusterMember live) {
    JsonNode status = status(live);
    List<TestClusterMember> others = balancers().stream().filter(each -> each != live).toList();
    if (!others.stream()
        .allMatch(
            each ->
                status(each).path("generation").equals(status.path("generation"))
                    && replicaStatus(status, each).path("state").asText().equals("same"))) {
      return Optional.empty();
    }
    String newest = status.path("generation").asText();
    return tryRequest(live, datasetRequest("data-snapshot"))
        .filter(taken -> taken.path("generation").asText().equals(newest))
        .map(unchanged -> disk(live).liveContents())
        .filter(files -> Files.exists(flagFile(live, "runs")))
        .filter(
            files ->
                others.parallelStream()
                    .map(this::disk)
                    .allMatch(
                        disk ->
                            disk.liveContents().isEmpty()
                                && disk.generationContents(newest).equals(files)));
  }

  /**
   * Waits until all replicas match the leader's dataset, then asserts that it contains exactly the
   * files that the test wrote.
   */
  void awaitAllWritesReplicated() {
    assertThat(awaitReplicasInSync()).isEqualTo(expectedContents());
  }

  /** Deletes the preserved dataset copies on all balancers and returns their contents. */
  Set<String> dropPreservedCopies() {
    Set<String> files = new TreeSet<>();
    for (TestClusterMember member : balancers()) {
      for (String name : preservedCopyNames(member)) {
        files.addAll(disk(member).preservedCopyContents(name));
        retryUntilSuccess(member, ControlSocketClient.newRequest("data-drop").put("name", name));
      }
    }
    return files;
  }

  @Override
  public void close() throws IOException {
    for (TestClusterMember member : cluster.runningMembers()) {
      kill(member);
    }
    cluster.close();
    disks.values().forEach(disk -> disk.host.close());
  }
}
