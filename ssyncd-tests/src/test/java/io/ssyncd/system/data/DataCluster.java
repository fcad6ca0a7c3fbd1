package io.ssyncd.system.data;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.Cluster;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.Command;
import io.ssyncd.testkit.ControlCall;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.Member;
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
 * Balancers that hold one set, each with a {@link Disk}, with a program that writes the set while
 * the hooks let it, and with commands that can be held: see {@code data/program} and {@code
 * data/tool}. Leadership may move at any time; nothing here counts on who has it.
 */
final class DataCluster implements AutoCloseable {
  /** The first file's size: a member that pulled less has pulled differences. */
  static final int BULK = 4_000_000;

  private static final int METRICS_PORT = 9777;

  private final Path dir;
  private final Map<String, Disk> disks = new LinkedHashMap<>();
  final Cluster cluster;

  /** Starts nothing. Members whose names begin with w are witnesses. */
  DataCluster(Path dir, Function<Path, Disk> kind, String... names) throws IOException {
    this.dir = dir;
    Files.createDirectories(dir.resolve("written").resolve(Disk.CHILD));
    ClusterSpec spec =
        ClusterSpec.in(dir)
            .members(names)
            .tls()
            .line("data { every = 5 s, min-free = 0 %, limit = off }")
            .line("hooks.timeout = 60 s");
    List<Host> hosts = new ArrayList<>();
    for (Host host : Host.onLoopback(names.length)) {
      String name = names[hosts.size()];
      Disk disk = kind.apply(own(name));
      disks.put(name, disk);
      install("program", own(name).resolve("program"));
      install("tool", own(name).resolve("zfs"));
      install("tool", own(name).resolve("btrfs"));
      List<String> before = new ArrayList<>(disk.host.before());
      before.addAll(List.of("sh", "-c", "PATH=$0:$PATH; exec \"$@\"", own(name).toString()));
      hosts.add(new Host(host.address(), before));
      spec.lineOf(name, "data.sets.%s { %s }".formatted(Disk.SET, disk.keys()))
          .lineOf(name, "metrics.listen = \"%s:%d\"".formatted(host.address(), METRICS_PORT));
      for (String hook : List.of("data-live", "draining", "follower")) {
        spec.lineOf(
            name, "hooks.%s = [\"%s/program\", \"%s\"]".formatted(hook, own(name), disk.place()));
      }
      if (name.startsWith("w")) {
        spec.witness(name);
      }
    }
    cluster = spec.on(hosts).build();
  }

  private static void install(String resource, Path as) throws IOException {
    try (InputStream text = DataCluster.class.getResourceAsStream("/data/" + resource)) {
      Files.copy(text, as);
    }
    Files.setPosixFilePermissions(as, PosixFilePermissions.fromString("rwxr-xr-x"));
  }

  /** The first member has data, and the operator starts the set there. */
  void begin() {
    Member first = cluster.members().get(0);
    disk(first).create();
    disk(first)
        .sh("head -c %d /dev/urandom | tee www/bulk >%s/written/bulk".formatted(BULK, dir))
        .ok();
    cluster.start().awaitLeader();
    cluster.awaitThat("it asks for a start", () -> first.warns("data-not-started"));
    cluster.awaitThat(
        "the set is started",
        () -> {
          lead(first);
          return status(first).hasNonNull("live")
              || first.ctl("data", "start", Disk.SET).exit() == 0;
        });
  }

  // ---- hosts ----

  private Path own(String member) {
    return dir.resolve(member + ".own");
  }

  /** A file by which a host's scripts and the test tell each other something. */
  Path flag(Member member, String name) {
    return own(member.name()).resolve(name);
  }

  /** The same of all hosts. */
  Path flag(String name) {
    return dir.resolve(name);
  }

  Disk disk(Member member) {
    return disks.get(member.name());
  }

  /** Those that run, but for witnesses. */
  List<Member> balancers() {
    return cluster.running().stream().filter(each -> !each.name().startsWith("w")).toList();
  }

  Member other(Member than) {
    return balancers().stream().filter(each -> each != than).findFirst().orElseThrow();
  }

  /** {@code kill -9} to its daemon; the program and a command that is held end too. */
  void kill(Member member) throws IOException {
    member.kill();
    Files.deleteIfExists(flag(member, "runs"));
    Files.deleteIfExists(flag(member, "held"));
  }

  /** The member that a command is held on. */
  Optional<Member> held() {
    return balancers().stream().filter(each -> Files.exists(flag(each, "held"))).findFirst();
  }

  // ---- asking ----

  /** The result; empty if the daemon refuses or does not answer. */
  static Optional<JsonNode> ask(Member member, ObjectNode request) {
    try {
      return Optional.of(ControlCall.ask(member.control(), request, Cluster.PATIENCE))
          .filter(reply -> reply.exit() == 0)
          .map(ControlCall.Reply::result);
    } catch (IOException startsOrEnds) {
      return Optional.empty();
    }
  }

  /** Asks until it is done. */
  JsonNode insist(Member member, ObjectNode request) {
    return cluster.await(member.name() + " does " + request, () -> ask(member, request));
  }

  static ObjectNode ofTheSet(String verb) {
    return ControlCall.request(verb).put("set", Disk.SET);
  }

  void lead(Member member) {
    insist(member, toMaster());
  }

  /** Asks once, and does not wait. */
  static CompletableFuture<?> beginSwitch(Member to) {
    return begin(to, toMaster());
  }

  /** The same for a generation, which would come unasked some seconds later. */
  CompletableFuture<?> beginSnapshot() {
    return begin(awaitServing(), ofTheSet("data-snapshot"));
  }

  private static CompletableFuture<?> begin(Member member, ObjectNode request) {
    return CompletableFuture.supplyAsync(
        () -> ask(member, request), task -> new Thread(task, "request").start());
  }

  private static ObjectNode toMaster() {
    return ControlCall.request("switch").put("to", "master");
  }

  /** While it is {@code on}, that member does not lead. */
  void maintenance(Member member, String to) {
    insist(member, ControlCall.request("maintenance").put("to", to));
  }

  /** The set's part of {@code status}. */
  static JsonNode status(Member member) {
    return member.status().orElse(MissingNode.getInstance()).path("data").path(0);
  }

  /** What a status says of a member's copy. */
  static JsonNode copy(JsonNode status, Member of) {
    return each(status.path("copies"))
        .filter(copy -> copy.path("member").asText().equals(of.name()))
        .findFirst()
        .orElse(MissingNode.getInstance());
  }

  static List<String> aside(Member member) {
    return each(status(member).path("aside")).map(JsonNode::asText).toList();
  }

  private static Stream<JsonNode> each(JsonNode array) {
    return StreamSupport.stream(array.spliterator(), false);
  }

  /** Bytes since its daemon started, by its metrics. */
  static long pulled(Member member) throws IOException {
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
  Optional<Member> serving() {
    return balancers().stream()
        .filter(each -> Files.exists(flag(each, "runs")))
        .filter(
            each ->
                each.status().filter(s -> s.path("state").asText().equals("INGESTING")).isPresent())
        .findFirst();
  }

  Member awaitServing() {
    return cluster.await("the program runs on the leader", this::serving);
  }

  /** Has the program write random bytes, wherever it runs. */
  void write(String file, int bytes) {
    cluster.await(file + " is written", () -> serving().filter(on -> writes(on, file, bytes)));
  }

  /** Whether the program runs there, and so has written them. */
  boolean writes(Member on, String file, int bytes) {
    Disk disk = disk(on);
    Command.Result result =
        disk.host.run(
            flag(on, "program").toString(), disk.place().toString(), file, Integer.toString(bytes));
    assertThat(result.exit()).as("on %s: %s", on.name(), result).isIn(0, 75);
    return result.exit() == 0;
  }

  /** What the set should hold. */
  Set<String> written() {
    return disk(cluster.members().get(0)).contents(dir.resolve("written"));
  }

  /** The set need not hold this line of {@link #written} any more. */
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

  private Optional<Set<String>> equalTo(Member live) {
    JsonNode status = status(live);
    List<Member> others = balancers().stream().filter(each -> each != live).toList();
    if (!others.stream()
        .allMatch(
            each ->
                status(each).path("generation").equals(status.path("generation"))
                    && copy(status, each).path("state").asText().equals("same"))) {
      return Optional.empty();
    }
    String newest = status.path("generation").asText();
    return ask(live, ofTheSet("data-snapshot"))
        .filter(taken -> taken.path("generation").asText().equals(newest))
        .map(unchanged -> disk(live).live())
        .filter(files -> Files.exists(flag(live, "runs")))
        .filter(
            files ->
                others.parallelStream()
                    .map(this::disk)
                    .allMatch(disk -> disk.live().isEmpty() && disk.copy(newest).equals(files)));
  }

  /** All that was written is live and in every copy, and nothing else. */
  void awaitNothingLost() {
    assertThat(awaitEqual()).isEqualTo(written());
  }

  /** Drops all that members have set aside; returns what was in it. */
  Set<String> dropAside() {
    Set<String> files = new TreeSet<>();
    for (Member member : balancers()) {
      for (String name : aside(member)) {
        files.addAll(disk(member).aside(name));
        insist(member, ControlCall.request("data-drop").put("name", name));
      }
    }
    return files;
  }

  @Override
  public void close() throws IOException {
    for (Member member : cluster.running()) {
      kill(member);
    }
    cluster.close();
    disks.values().forEach(disk -> disk.host.close());
  }
}
