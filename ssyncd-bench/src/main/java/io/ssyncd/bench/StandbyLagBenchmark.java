package io.ssyncd.bench;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.bench.StickyClientLoad.Response;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.HaproxyCluster;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Measures the time from a new client's response until both standbys' HAProxys have its entry, with
 * ssyncd's default settings and with plain peers. Both clusters run throughout, and take turns.
 *
 * <p>Results are named {@code CLUSTER.RATE.FIELD}, such as {@code ssyncd.200.p99Ms}. The
 * percentiles cover the samples of all rounds. CPU time is counted in separate windows, because
 * polling for entries costs the standbys' HAProxys more than replication does.
 */
final class StandbyLagBenchmark {
  private static final List<Integer> RATES = List.of(200, 10_000);
  private static final int LAG_SECONDS = Integer.getInteger("ssyncd.bench.seconds", 10);
  private static final int CPU_SECONDS = Math.max(1, LAG_SECONDS / 2);
  private static final int WARM_UP_RATE = 2_000;

  /** A run fails if the load reaches less than this fraction of its rate. */
  private static final double MIN_RATE_FRACTION = 0.95;

  /**
   * At the higher rate, nine of ten clients are only tracked, because two cores cannot also proxy
   * all their requests. The samples are among the others.
   */
  private static final String SECTIONS =
      HaproxyProcess.stickyBackend(HaproxyProcess.DEFAULT_TABLE, "web1", "web2", "web3")
          + """
            acl tracked req.cook(SID) -m reg ^secret-session-cookie-2.*[0-8]$
            http-request track-sc0 req.cook(SID) if tracked
            http-request return status 200 if tracked
          """;

  /**
   * Three balancers. The first element of each list belongs to the one that serves the clients.
   *
   * @param daemonPids empty for plain peers
   */
  private record Balancers(
      String name, List<HaproxyProcess> proxies, List<Long> daemonPids, StickyClientLoad load) {
    Balancers(String name, List<HaproxyProcess> proxies, List<Long> daemonPids) {
      this(name, proxies, daemonPids, new StickyClientLoad(proxies.get(0), 0));
    }
  }

  private final Path directory;
  private final BenchmarkResults results = new BenchmarkResults();
  private final Map<String, LatencySamples> lags = new LinkedHashMap<>();
  private final List<String> lateLoads = new ArrayList<>();

  StandbyLagBenchmark(Path directory) {
    this.directory = directory;
  }

  /**
   * Returns false if a load fell behind its rate. Throws if an entry is lost or the leader changes.
   */
  boolean run(int rounds, ObjectNode out) throws IOException, InterruptedException {
    ClusterSpec spec = SystemBench.baseClusterSpec(directory.resolve("lag"));
    SsyncdCluster.addConfiguredSettings(spec);
    List<HaproxyProcess> peers = new ArrayList<>();
    try (HaproxyCluster cluster = new HaproxyCluster(spec, SECTIONS)) {
      for (TestClusterMember member : cluster.daemons().members()) {
        SsyncdCluster.restoreDefaults(member);
      }
      TestClusterMember leader = cluster.start();
      long term = SsyncdCluster.readTerm(leader);
      List<TestClusterMember> members =
          Stream.concat(Stream.of(leader), cluster.daemons().followers().stream()).toList();
      startPlainPeers(directory, Host.createLoopbackHosts(3), SECTIONS, peers);
      measure(
          rounds,
          List.of(
              new Balancers(
                  "ssyncd",
                  members.stream().map(cluster::haproxy).toList(),
                  members.stream().map(member -> member.daemonProcess().pid()).toList()),
              new Balancers("peers", peers, List.of())));
      // A standby that keeps up writes about once per log entry.
      JsonNode standby = members.get(1).status().orElseThrow();
      out.set("ssyncd.logEntries", standby.required("commitIndex"));
      out.set("ssyncd.standbyWrites", standby.requiredAt("/materialise/sinks/0/writes"));
      if (SsyncdCluster.readTerm(leader) != term) {
        throw new IllegalStateException("There was an election, so the results are invalid.");
      }
    } finally {
      peers.forEach(HaproxyProcess::close);
    }
    out.put("settings", SsyncdCluster.SETTINGS);
    lateLoads.forEach(out.putArray("lateLoads")::add);
    lags.forEach(
        (prefix, samples) -> {
          out.put(prefix + ".samples", samples.count());
          out.put(prefix + ".p50Ms", samples.percentileMs(50));
          out.put(prefix + ".p99Ms", samples.percentileMs(99));
          out.put(prefix + ".maxMs", samples.percentileMs(100));
        });
    results.writeToJson(out);
    return lateLoads.isEmpty();
  }

  /** Starts HAProxys that differ from those of the ssyncd cluster only in their peers section. */
  static void startPlainPeers(
      Path directory, List<Host> hosts, String sections, List<HaproxyProcess> started)
      throws IOException {
    StringBuilder section = new StringBuilder("peers ssyncd\n");
    for (int i = 0; i < hosts.size(); i++) {
      section.append("  peer p%d %s:%d\n".formatted(i, hosts.get(i).address(), Host.PORT));
    }
    for (int i = 0; i < hosts.size(); i++) {
      HaproxyProcess haproxy =
          new HaproxyProcess(directory.resolve("peer" + i)).configure(sections);
      Files.writeString(
          haproxy.configFile(),
          Files.readString(haproxy.configFile())
              .replace("localpeer haproxy", "localpeer p" + i)
              .replaceFirst("(?m)^peers ssyncd\n(  .*\n)+", section.toString()));
      started.add(haproxy);
      haproxy.start();
    }
  }

  private void measure(int rounds, List<Balancers> clusters)
      throws IOException, InterruptedException {
    for (Balancers cluster : clusters) {
      System.err.println("bench: haproxy-lag, warming up " + cluster.name());
      LatencySamples unused =
          measureLag(cluster.proxies(), cluster.load(), WARM_UP_RATE, LAG_SECONDS);
    }
    for (int rate : RATES) {
      for (int round = 1; round <= rounds; round++) {
        for (Balancers cluster : clusters) {
          String prefix = cluster.name() + "." + rate;
          results.add(prefix + ".entriesAtStart", cluster.proxies().get(0).entryCount("shop"));
          LatencySamples samples = measureLag(cluster.proxies(), cluster.load(), rate, LAG_SECONDS);
          requireRate(cluster, rate, prefix + ", round " + round);
          results.add(prefix + ".roundP50Ms", samples.percentileMs(50));
          results.add(prefix + ".roundMaxMs", samples.percentileMs(100));
          lags.merge(prefix, samples, LatencySamples::concat);
          measureCpu(cluster, rate, prefix);
        }
      }
    }
  }

  /** The load must go to the first of the three HAProxys. */
  static LatencySamples measureLag(
      List<HaproxyProcess> proxies, StickyClientLoad load, int rate, int seconds)
      throws IOException, InterruptedException {
    try (StickEntryProbe first = new StickEntryProbe(List.of(proxies.get(1)));
        StickEntryProbe second = new StickEntryProbe(List.of(proxies.get(2)))) {
      List<Response> responses =
          load.run(
              rate,
              seconds,
              cookie -> {
                first.watch(cookie);
                second.watch(cookie);
              });
      long[] nanos = new long[responses.size()];
      for (int i = 0; i < nanos.length; i++) {
        Response sample = responses.get(i);
        nanos[i] =
            Math.max(
                first.awaitArrivalNanos(sample.cookie()) - sample.nanos(),
                second.awaitArrivalNanos(sample.cookie()) - sample.nanos());
      }
      return new LatencySamples(nanos);
    }
  }

  private void measureCpu(Balancers cluster, int rate, String prefix)
      throws IOException, InterruptedException {
    List<ProcessCounters> proxies = new ArrayList<>();
    for (HaproxyProcess haproxy : cluster.proxies()) {
      proxies.add(ProcessCounters.read(haproxy.workerPid()));
    }
    List<ProcessCounters> daemons = new ArrayList<>();
    for (long pid : cluster.daemonPids()) {
      daemons.add(ProcessCounters.read(pid));
    }
    List<Response> unused = cluster.load().run(rate, CPU_SECONDS, cookie -> {});
    double total = addCpu(prefix, "Haproxy", proxies);
    total += daemons.isEmpty() ? 0 : addCpu(prefix, "Daemon", daemons);
    results.add(prefix + ".totalCpuPercent", total);
    requireRate(cluster, rate, prefix + ", CPU time");
  }

  /** Records the leader's usage and the mean of the standbys, and returns the sum of all three. */
  private double addCpu(String prefix, String program, List<ProcessCounters> processes)
      throws IOException {
    double leader = processes.get(0).usageUntilNow().cpuPercent();
    double standbys =
        processes.get(1).usageUntilNow().cpuPercent()
            + processes.get(2).usageUntilNow().cpuPercent();
    results.add(prefix + ".leader" + program + "CpuPercent", leader);
    results.add(prefix + ".standby" + program + "CpuPercent", standbys / 2);
    return leader + standbys;
  }

  private void requireRate(Balancers cluster, int rate, String window) {
    long reached = Math.round(cluster.load().lastRate());
    if (reached < MIN_RATE_FRACTION * rate) {
      System.err.println(
          "bench: The load fell behind (" + window + "), so the run fails. Use a quieter machine.");
      lateLoads.add(window + ": " + reached + " a second");
    }
  }
}
