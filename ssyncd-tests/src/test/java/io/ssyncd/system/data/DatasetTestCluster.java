package io.ssyncd.system.data;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.ControlCall;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.DaemonMember;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.Host;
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
 * Balancers that hold one set, each with a {@link DatasetTestDisk}, with a program that writes the
 * set while the hooks let it, and with commands that can be held: see {@code data/program} and
 * {@code data/tool}. Leadership may move at any time; nothing here counts on who has it.
 */
final class DatasetTestCluster implements AutoCloseable {
  /** The first file's size: a member that pulled less has pulled differences. */
  static final int INITIAL_FILE_BYTES = 4_000_000;

  private static final int METRICS_PORT = 9777;

  private final Path dir;
  private final Map<String, DatasetTestDisk> disks = new LinkedHashMap<>();
  final DaemonCluster cluster;

  /** Starts nothing. Members whose names begin with w are witnesses. */
  DatasetTestCluster(Path dir, Function<Path, DatasetTestDisk> kind, String... names)
      throws IOException {
    this.dir = dir;
    Files.createDirectories(dir.resolve("written").resolve(DatasetTestDisk.CHILD));
    ClusterSpec spec =
        ClusterSpec.in(dir)
            .members(names)
            .tls()
            .addConfigLine("data { every = 5 s, min-free = 0 %, limit = off }")
            .addConfigLine("hooks.timeout = 60 s");
    List<Host> hosts = new ArrayList<>();
    for (Host host : Host.onLoopback(names.length)) {
      String name = names[hosts.size()];
      DatasetTestDisk disk = kind.apply(hostDirectory(name));
      disks.put(name, disk);
      install("program", hostDirectory(name).resolve("program"));
      install("tool", hostDirectory(name).resolve("zfs"));
      install("tool", hostDirectory(name).resolve("btrfs"));
      List<String> before = new ArrayList<>(disk.host.commandPrefix());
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
        spec.witness(name);
      }
    }
    cluster = spec.onHosts(hosts).build();
  }

  private static void install(String resource, Path as) throws IOException {
    try (InputStream text = DatasetTestCluster.class.getResourceAsStream("/data/" + resource)) {
      Files.copy(text, as);
    }
    Files.setPosixFilePermissions(as, PosixFilePermissions.fromString("rwxr-xr-x"));
  }

  /** The first member has data, and the operator starts the set there. */
  void begin() {
    DaemonMember first = cluster.members().get(0);
    disk(first).create();
    disk(first)
        .sh(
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
              || first.runCtl("data", "start", DatasetTestDisk.SET).exit() == 0;
        });
  }

  // ---- hosts ----

  private Path hostDirectory(String member) {
    return dir.resolve(member + ".own");
  }

  /** A file by which a host's scripts and the test tell each other something. */
  Path flagFile(DaemonMember member, String name) {
    return hostDirectory(member.name()).resolve(name);
  }

  /** The same of all hosts. */
  Path flagFile(String name) {
    return dir.resolve(name);
  }

  DatasetTestDisk disk(DaemonMember member) {
    return disks.get(member.name());
  }

  /** Those that run, but for witnesses. */
  List<DaemonMember> balancers() {
    return cluster.running().stream().filter(each -> !each.name().startsWith("w")).toList();
  }

  DaemonMember other(DaemonMember than) {
    return balancers().stream().filter(each -> each != than).findFirst().orElseThrow();
  }

  /** {@code kill -9} to its daemon; the program and a command that is held end too. */
  void kill(DaemonMember member) throws IOException {
    member.kill();
    Files.deleteIfExists(flagFile(member, "runs"));
    Files.deleteIfExists(flagFile(member, "held"));
  }

  /** The member that a command is held on. */
  Optional<DaemonMember> memberWithBlockedCommand() {
    return balancers().stream().filter(each -> Files.exists(flagFile(each, "held"))).findFirst();
  }

  // ---- asking ----

  /** The result; empty if the daemon refuses or does not answer. */
  static Optional<JsonNode> tryRequest(DaemonMember member, ObjectNode request) {
    try {
      return Optional.of(ControlCall.send(member.controlSocket(), request, DaemonCluster.TIMEOUT))
          .filter(reply -> reply.exit() == 0)
          .map(ControlCall.Reply::result);
    } catch (IOException startsOrEnds) {
      return Optional.empty();
    }
  }

  /** Asks until it is done. */
  JsonNode retryUntilSuccess(DaemonMember member, ObjectNode request) {
    return cluster.await(member.name() + " does " + request, () -> tryRequest(member, request));
  }

  static ObjectNode datasetRequest(String verb) {
    return ControlCall.request(verb).put("set", DatasetTestDisk.SET);
  }

  void transferLeadershipTo(DaemonMember member) {
    retryUntilSuccess(member, switchToMasterRequest());
  }

  /** Asks once, and does not wait. */
  static CompletableFuture<?> beginSwitch(DaemonMember to) {
    return begin(to, switchToMasterRequest());
  }

  /** The same for a generation, which would come unasked some seconds later. */
  CompletableFuture<?> beginSnapshot() {
    return begin(awaitServing(), datasetRequest("data-snapshot"));
  }

  private static CompletableFuture<?> begin(DaemonMember member, ObjectNode request) {
    return CompletableFuture.supplyAsync(
        () -> tryRequest(member, request), task -> new Thread(task, "request").start());
  }

  private static ObjectNode switchToMasterRequest() {
    return ControlCall.request("switch").put("to", "master");
  }

  /** While it is {@code on}, that member does not lead. */
  void maintenance(DaemonMember member, String to) {
    retryUntilSuccess(member, ControlCall.request("maintenance").put("to", to));
  }

  /** The set's part of {@code status}. */
  static JsonNode status(DaemonMember member) {
    return member.status().orElse(MissingNode.getInstance()).path("data").path(0);
  }

  /** What a status says of a member's copy. */
  static JsonNode copy(JsonNode status, DaemonMember of) {
    return each(status.path("copies"))
        .filter(copy -> copy.path("member").asText().equals(of.name()))
        .findFirst()
        .orElse(MissingNode.getInstance());
  }

  static List<String> preservedCopyNames(DaemonMember member) {
    return each(status(member).path("aside")).map(JsonNode::asText).toList();
  }

  private static Stream<JsonNode> each(JsonNode array) {
    return StreamSupport.stream(array.spliterator(), false);
  }

  /** Bytes since its daemon started, by its metrics. */
  static long pulledBytes(DaemonMember member) throws IOException {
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

  // ---- the data ----

  /** The leader, if the set is live there and the program runs. */
  Optional<DaemonMember> serving() {
    return balancers().stream()
        .filter(each -> Files.exists(flagFile(each, "runs")))
        .filter(
            each ->
                each.status().filter(s -> s.path("state").asText().equals("INGESTING")).isPresent())
        .findFirst();
  }

  DaemonMember awaitServing() {
    return cluster.await("the program runs on the leader", this::serving);
  }

  /** Has the program write random bytes, wherever it runs. */
  void write(String file, int bytes) {
    cluster.await(file + " is written", () -> serving().filter(on -> tryWrite(on, file, bytes)));
  }

  /** Whether the program runs there, and so has written them. */
  boolean tryWrite(DaemonMember on, String file, int bytes) {
    DatasetTestDisk disk = disk(on);
    ExternalCommand.Result result =
        disk.host.run(
            flagFile(on, "program").toString(),
            disk.livePath().toString(),
            file,
            Integer.toString(bytes));
    assertThat(result.exit()).as("on %s: %s", on.name(), result).isIn(0, 75);
    return result.exit() == 0;
  }

  /** What the set should hold. */
  Set<String> expectedContents() {
    return disk(cluster.members().get(0)).contents(dir.resolve("written"));
  }

  /** The set need not hold this line of {@link #expectedContents} any more. */
  void forget(String line) throws IOException {
    Files.delete(dir.resolve("written").resolve(line.substring(line.indexOf("./"))));
  }

  /**
   * Waits until all that run have the files of the live set in their copies, and none at the live
   * place; returns these.
   */
  Set<String> awaitEqual() {
    return cluster.await("all copies are as the live set", () -> serving().flatMap(this::equalTo));
  }

  private Optional<Set<String>> equalTo(DaemonMember live) {
    JsonNode status = status(live);
    List<DaemonMember> others = balancers().stream().filter(each -> each != live).toList();
    if (!others.stream()
        .allMatch(
            each ->
                status(each).path("generation").equals(status.path("generation"))
                    && copy(status, each).path("state").asText().equals("same"))) {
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

  /** All that was written is live and in every copy, and nothing else. */
  void awaitAllWritesReplicated() {
    assertThat(awaitEqual()).isEqualTo(expectedContents());
  }

  /** Drops all that members have set aside; returns what was in it. */
  Set<String> dropPreservedCopies() {
    Set<String> files = new TreeSet<>();
    for (DaemonMember member : balancers()) {
      for (String name : preservedCopyNames(member)) {
        files.addAll(disk(member).preservedCopyContents(name));
        retryUntilSuccess(member, ControlCall.request("data-drop").put("name", name));
      }
    }
    return files;
  }

  @Override
  public void close() throws IOException {
    for (DaemonMember member : cluster.running()) {
      kill(member);
    }
    cluster.close();
    disks.values().forEach(disk -> disk.host.close());
  }
}
