package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.HaproxyCluster;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Measures the cluster socket on three balancers with many servers and one large map. A cluster
 * without those servers and that map runs first, as the baseline for an idle daemon's CPU time.
 *
 * <p>A response, and the end of a hold, promise that HAProxy has the change. Every check therefore
 * reads HAProxy once, without waiting, and fails the benchmark if the change is missing.
 */
final class OverridesBenchmark {
  private static final int ENTRIES_PER_SERVER = 100;
  private static final int SERVERS_PER_BACKEND = 10;
  private static final int RELOADS = 3;
  private static final int IDLE_SECONDS = Integer.getInteger("ssyncd.bench.seconds", 30);

  /** A daemon's compiler is busy at first, so both clusters are measured after the same pause. */
  private static final int WARM_UP_SECONDS = Math.min(IDLE_SECONDS, 20);

  /** HAProxy 2.6 drops a payload that exceeds its buffer. */
  private static final int ENTRIES_PER_PAYLOAD = 150;

  /** No client or check connects to the servers. */
  private static final String SERVER_ADDRESS = "127.0.0.1:9";

  private final Path directory;

  /** All balancers load the same file, because its name must be equal on them. */
  private final Path map;

  private final int entries;
  private final int backends;

  /** A command, and a query whose response matches the regex if a balancer has the change. */
  private record Change(String name, String command, String query, String regex) {}

  /** A check of one balancer. */
  private interface Check {
    void run(HaproxyProcess haproxy) throws IOException;
  }

  OverridesBenchmark(Path directory, int entries) {
    this.directory = directory;
    this.map = directory.resolve("large.map");
    this.entries = entries;
    this.backends = Math.max(1, entries / ENTRIES_PER_SERVER / SERVERS_PER_BACKEND);
  }

  void run(int rounds, ObjectNode out) throws IOException, InterruptedException {
    out.put("servers", backends * SERVERS_PER_BACKEND).put("entries", entries);
    out.put("settings", SsyncdCluster.SETTINGS);
    Files.writeString(map, lines(0, entries, "old"));
    ObjectNode idle = out.putObject("idle").put("seconds", IDLE_SECONDS);
    double baseline;
    try (HaproxyCluster cluster = startCluster("without", "")) {
      baseline = measureIdleMembers(cluster, idle.putObject("without"));
    }
    try (HaproxyCluster cluster = startCluster("with", largeSections())) {
      TestClusterMember leader = cluster.daemons().awaitLeader();
      TestClusterMember follower = cluster.daemons().followers().get(0);
      for (Change change : changes(0)) {
        long unused = timeCommand(cluster, leader, change);
      }
      double loaded = measureIdleMembers(cluster, idle.putObject("with"));
      idle.put("daemonCpuRatio", Math.round(100 * loaded / baseline) / 100.0);
      System.err.println("bench:   idle " + idle);

      ObjectNode commands = out.putObject("commandMs");
      measureCommands(cluster, leader, follower, rounds, commands);
      System.err.println("bench:   commands " + commands);

      ObjectNode holds = out.putObject("holdMs");
      List<Change> last = changes(2 * rounds);
      measureHold(cluster, haproxy -> verify(haproxy, last), holds.putObject("someOverrides"));

      out.put("commitMapMs", timeCommitOfWholeMap(cluster, follower) / 1_000_000);
      measureHold(
          cluster, haproxy -> verifyMap(haproxy, "committed"), holds.putObject("committedMap"));
      System.err.println("bench:   commit map " + out.get("commitMapMs") + ", holds " + holds);

      // A committed map is one override. Without a version, each added entry is its own.
      long began = System.nanoTime();
      execute(follower, "clear map " + map);
      addAllEntries(follower, map.toString(), "added");
      out.put("clearAndRefillMapMs", (System.nanoTime() - began) / 1_000_000);
      Check isRefilled = haproxy -> verifyMap(haproxy, "added");
      verifyEverywhere(cluster, isRefilled);
      measureHold(cluster, isRefilled, holds.putObject("overrideForEveryEntry"));
    }
  }

  /** Continues the sticky backend. */
  private String largeSections() {
    StringBuilder sections =
        new StringBuilder("  http-request set-var(txn.value) req.hdr(host),map_str(" + map + ")\n");
    for (int backend = 0; backend < backends; backend++) {
      sections.append("backend b" + backend + "\n  balance roundrobin\n");
      for (int server = 0; server < SERVERS_PER_BACKEND; server++) {
        sections.append("  server s" + server + " " + SERVER_ADDRESS + "\n");
      }
    }
    return sections.toString();
  }

  /** Every HAProxy loads the start script, as in the guide. */
  private HaproxyCluster startCluster(String name, String moreSections) throws IOException {
    ClusterSpec spec =
        SystemBench.baseClusterSpec(directory.resolve(name)).useProductionElectionTimeout();
    SsyncdCluster.addConfiguredSettings(spec);
    String sections =
        HaproxyProcess.stickyBackend(HaproxyProcess.DEFAULT_TABLE, "a") + moreSections;
    Path script =
        UnpackedDistribution.currentBuild().home().resolve("deploy/examples/ssyncd-overrides.lua");
    HaproxyCluster cluster = new HaproxyCluster(spec, sections);
    try {
      for (TestClusterMember member : cluster.daemons().members()) {
        String global =
            "global\n  setenv SSYNCD_OVERRIDES %s/haproxy\n  lua-load %s\n"
                .formatted(member.dataDirectory(), script);
        cluster.haproxy(member).configure(sections + global);
      }
      cluster.start();
      cluster.proxies().forEach(HaproxyProcess::awaitEndOfHold);
      return cluster;
    } catch (IOException | RuntimeException | AssertionError e) {
      cluster.close();
      throw e;
    }
  }

  private static String key(int index) {
    return "host-" + index + ".example.com";
  }

  private static String lines(int from, int toExclusive, String value) {
    return IntStream.range(from, toExclusive)
        .mapToObj(i -> key(i) + " " + value + "-" + i + "\n")
        .collect(Collectors.joining());
  }

  /** The two members take turns, so that neither profits more from the compiler's progress. */
  private void measureCommands(
      HaproxyCluster cluster,
      TestClusterMember leader,
      TestClusterMember follower,
      int rounds,
      ObjectNode out)
      throws IOException {
    for (int kind = 0; kind < changes(0).size(); kind++) {
      long[] viaFollower = new long[rounds];
      long[] viaLeader = new long[rounds];
      for (int round = 0; round < rounds; round++) {
        viaFollower[round] = timeCommand(cluster, follower, changes(2 * round + 1).get(kind));
        viaLeader[round] = timeCommand(cluster, leader, changes(2 * round + 2).get(kind));
      }
      ObjectNode result = out.putObject(changes(0).get(kind).name());
      writeMedianAndMax(viaFollower, result.putObject("follower"));
      writeMedianAndMax(viaLeader, result.putObject("leader"));
    }
    if (cluster.daemons().awaitLeader() != leader) {
      throw new IOException("The leader has changed during the measurement. Use an idle host.");
    }
  }

  /** Returns one command of each kind. Each changes something, if the turns are sent in order. */
  private List<Change> changes(int turn) {
    String backend = "b" + turn % backends;
    String server = "s" + turn / backends % SERVERS_PER_BACKEND;
    boolean maint = turn / backends / SERVERS_PER_BACKEND % 2 == 0;
    String states = "show servers state " + backend;
    String added = map + " " + key(entries + turn);
    String changed = map + " " + key((entries / 2 + turn) % entries);
    String value = "new-" + turn;
    String hasValue = "value=\"" + value + "\"";
    return List.of(
        new Change(
            "setServerState",
            "set server " + backend + "/" + server + " state " + (maint ? "maint" : "drain"),
            states,
            // The address and the operational state precede the administrative state.
            " " + server + " \\S+ \\d+ " + (maint ? "1 " : "8 ")),
        new Change("addMap", "add map " + added + " " + value, "get map " + added, hasValue),
        new Change("setMap", "set map " + changed + " " + value, "get map " + changed, hasValue),
        new Change(
            "addServer",
            "add server " + backend + "/added" + turn + " " + SERVER_ADDRESS,
            states,
            " added" + turn + " "));
  }

  /** Returns the nanoseconds from connecting until the end of the response. */
  private static long timeCommand(HaproxyCluster cluster, TestClusterMember member, Change change)
      throws IOException {
    long began = System.nanoTime();
    execute(member, change.command());
    long nanos = System.nanoTime() - began;
    verifyEverywhere(cluster, haproxy -> verify(haproxy, List.of(change)));
    return nanos;
  }

  /** Gives every key a new value, and returns the nanoseconds that the commit takes. */
  private long timeCommitOfWholeMap(HaproxyCluster cluster, TestClusterMember member)
      throws IOException {
    String version = member.sendToClusterSocket("prepare map " + map).replaceAll("\\D", "");
    String target = "@" + version + " " + map;
    addAllEntries(member, target, "committed");
    long began = System.nanoTime();
    execute(member, "commit map " + target);
    long nanos = System.nanoTime() - began;
    verifyEverywhere(cluster, haproxy -> verifyMap(haproxy, "committed"));
    return nanos;
  }

  private void addAllEntries(TestClusterMember member, String target, String value)
      throws IOException {
    for (int from = 0; from < entries; from += ENTRIES_PER_PAYLOAD) {
      int to = Math.min(entries, from + ENTRIES_PER_PAYLOAD);
      execute(member, "add map " + target + " <<\n" + lines(from, to, value));
    }
  }

  private static void verifyEverywhere(HaproxyCluster cluster, Check check) throws IOException {
    for (HaproxyProcess haproxy : cluster.proxies()) {
      check.run(haproxy);
    }
  }

  private static void verify(HaproxyProcess haproxy, List<Change> changes) throws IOException {
    for (Change change : changes) {
      String response = haproxy.command(change.query());
      if (!Pattern.compile(change.regex()).matcher(response).find()) {
        throw new IOException(
            "The HAProxy of %s lacks \"%s\": %s"
                .formatted(haproxy.configFile(), change.command(), response));
      }
    }
  }

  private void verifyMap(HaproxyProcess haproxy, String value) throws IOException {
    // Each line of a dump starts with the entry's address.
    String dump = haproxy.command("show map " + map).replaceAll("(?m)^0x\\S+ ", "");
    if (!dump.strip().equals(lines(0, entries, value).strip())) {
      throw new IOException(
          "The HAProxy of %s does not have exactly the %s entries."
              .formatted(haproxy.configFile(), value));
    }
  }

  /**
   * Reports the mean of the members, in percent of one core, and returns that of the daemons. One
   * idle daemon uses too few clock ticks for a ratio.
   */
  private static double measureIdleMembers(HaproxyCluster cluster, ObjectNode out)
      throws IOException, InterruptedException {
    TimeUnit.SECONDS.sleep(WARM_UP_SECONDS);
    List<ProcessCounters> daemons = new ArrayList<>();
    List<ProcessCounters> proxies = new ArrayList<>();
    for (TestClusterMember member : cluster.daemons().members()) {
      daemons.add(ProcessCounters.read(member.daemonProcess().pid()));
      proxies.add(ProcessCounters.read(cluster.haproxy(member).workerPid()));
    }
    TimeUnit.SECONDS.sleep(IDLE_SECONDS);
    double daemon = meanCpuPercentSince(daemons);
    out.put("daemonCpuPercent", BenchmarkResults.roundForReport(daemon))
        .put("haproxyCpuPercent", BenchmarkResults.roundForReport(meanCpuPercentSince(proxies)));
    double megabytes = LiveHeapMeter.measureBytes(cluster.daemons().awaitLeader()) / 1e6;
    out.put("leaderLiveHeapMb", BenchmarkResults.roundForReport(megabytes));
    return daemon;
  }

  private static double meanCpuPercentSince(List<ProcessCounters> readings) throws IOException {
    double sum = 0;
    for (ProcessCounters reading : readings) {
      sum += reading.usageUntilNow().cpuPercent();
    }
    return sum / readings.size();
  }

  /** Measures from the first response of the leader's new worker until the end of its hold. */
  private static void measureHold(HaproxyCluster cluster, Check check, ObjectNode out)
      throws IOException {
    long[] nanos = new long[RELOADS];
    HaproxyProcess haproxy = cluster.haproxy(cluster.awaitHealthy());
    for (int i = 0; i < RELOADS; i++) {
      haproxy.reload();
      long began = System.nanoTime();
      haproxy.awaitEndOfHold();
      nanos[i] = System.nanoTime() - began;
      check.run(haproxy);
    }
    writeMedianAndMax(nanos, out);
  }

  private static void execute(TestClusterMember member, String command) throws IOException {
    String response = member.sendToClusterSocket(command).strip();
    if (!response.isEmpty() && !response.equals("New server registered.")) {
      throw new IOException(
          "\"%s\" has failed on %s: %s"
              .formatted(command.lines().findFirst().orElseThrow(), member.name(), response));
    }
  }

  private static void writeMedianAndMax(long[] nanos, ObjectNode out) {
    LatencySamples samples = new LatencySamples(nanos);
    out.put("median", samples.percentileMs(50)).put("max", samples.percentileMs(100));
  }
}
