package io.ssyncd.bench;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.bench.PipelinedConnections.Kind;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.HaproxyCluster;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;

/**
 * Measures balancers that all serve, with ssyncd's default settings and with plain peers. The two
 * clusters take turns. Results are named {@code CLUSTER.PHASE.FIELD}. The phases are:
 *
 * <ul>
 *   <li>{@code lag}: the time from a new client's response until all balancers have its entry.
 *   <li>{@code limit}: how many parallel requests a limit of 100 in 10 seconds admits.
 *   <li>{@code cpu}: CPU time and traffic while 10,000 sticky clients use random balancers.
 *   <li>{@code flood}: the effect of one request from each of many addresses, on new clusters.
 *   <li>{@code sticky-flood}: the same with a new cookie in each request. It runs only if selected.
 * </ul>
 *
 * <p>The delay is sampled for one of eight new clients. In the phase {@code cpu}, nine of ten
 * requests are tracked but reach no server. No entry expires during the flood.
 */
final class ActiveActiveBenchmark {
  private static final List<String> PHASES =
      List.of("lag", "limit", "cpu", "flood", "sticky-flood");
  private static final int MEMBERS = Integer.getInteger("ssyncd.bench.members", 3);
  private static final int SECONDS = Integer.getInteger("ssyncd.bench.seconds", 15);

  /** The requests a second over all balancers, in the CPU phase and the floods. */
  private static final int RATE = Integer.getInteger("ssyncd.bench.rate", 10_000);

  private static final int REGULAR_CLIENTS = 10_000;
  private static final int NEW_CLIENTS_PER_SECOND = 200;
  private static final int BATCHES_PER_SECOND = 200;
  private static final int MAX_BATCH = 300;
  private static final int WARM_UP_RATE = 2_000;
  private static final int WARM_UP_SECONDS = 8;
  private static final List<Integer> LIMIT_RATES = List.of(60, 600);
  private static final int LIMIT_TRIALS = 3;
  private static final int LIMIT_SECONDS = 9;

  /** Polling for every new entry would delay the replication that it measures. */
  private static final int CLIENTS_PER_LAG_SAMPLE = 8;

  /** Entries count as missing once no table has grown for this long. */
  private static final long STALL_NANOS = TimeUnit.SECONDS.toNanos(15);

  /** A run fails if the load reaches less than this fraction of its rate. */
  private static final double MIN_RATE_FRACTION = 0.95;

  private static final long SEED = 1;
  private static final double MEGABYTE = 1e6;

  /** No entry expires or is evicted during a flood, so the daemons must hold all its addresses. */
  private static final String RATE_TABLE =
      "  stick-table type ip size 4m expire 30m peers ssyncd store http_req_rate(10s)\n";

  private static final String SECTIONS =
      HaproxyProcess.stickyBackend("type string len 32 size 4m expire 30m", "web1", "web2", "web3")
          + """
            http-request track-sc0 req.hdr_ip(X-Forwarded-For) table rates
            %s
            http-request track-sc1 req.cook(SID) if { path / }
            http-request return status 200 if { path / }
          backend rates
          """
          + RATE_TABLE;

  private static final String PLAIN_SECTIONS =
      SECTIONS.formatted("http-request return status 429 if { sc_http_req_rate(0) gt 100 }");

  private static final String SUMMED_SECTIONS =
      SECTIONS.formatted(
              """
              http-request set-var(txn.others) req.hdr_ip(X-Forwarded-For),table_http_req_rate(rates.others)
                http-request return status 429 if { sc_http_req_rate(0),add(txn.others) gt 100 }\
              """)
          + "backend rates.others\n"
          + RATE_TABLE;

  /** One cluster. Plain peers have no daemons. */
  private record Balancers(
      String name,
      List<HaproxyProcess> proxies,
      List<Host> hosts,
      List<TestClusterMember> daemons) {}

  private interface Measurement {
    void run(List<Balancers> clusters) throws IOException, InterruptedException;
  }

  private final Path directory;
  private final BenchmarkResults results = new BenchmarkResults();
  private final Map<String, LatencySamples> lags = new LinkedHashMap<>();
  private final List<String> failures = new ArrayList<>();
  private final Random random = new Random(SEED);
  private int nextClient = REGULAR_CLIENTS;
  private int clusterCount;

  ActiveActiveBenchmark(Path directory) {
    this.directory = directory;
  }

  /** Returns false if a load fell behind its rate, or after an election or a reconnection. */
  boolean run(int rounds, ObjectNode out) throws IOException, InterruptedException {
    List<String> phases =
        List.of(System.getProperty("ssyncd.bench.phases", "lag,limit,cpu,flood").split(",", -1));
    if (!PHASES.containsAll(phases)) {
      throw new IllegalArgumentException("The phases " + phases + " must be among " + PHASES + ".");
    }
    if (phases.stream().anyMatch(phase -> !phase.endsWith("flood"))) {
      withNewClusters("steady", clusters -> measureSteadyPhases(clusters, phases, rounds));
    }
    int addresses = SystemBench.configuredWorkloadSizes("200000")[0];
    for (String phase : phases.stream().filter(each -> each.endsWith("flood")).toList()) {
      out.put("floodAddresses", addresses);
      for (int round = 0; round < rounds; round++) {
        withNewClusters(
            phase,
            clusters -> {
              for (Balancers cluster : clusters) {
                measureFlood(cluster, phase, addresses);
              }
            });
      }
    }
    out.put("members", MEMBERS).put("rate", RATE).put("seed", SEED);
    out.put("settings", SsyncdCluster.SETTINGS);
    failures.forEach(out.putArray("failures")::add);
    lags.forEach(
        (prefix, samples) -> {
          out.put(prefix + ".samples", samples.count());
          out.put(prefix + ".p50Ms", samples.percentileMs(50));
          out.put(prefix + ".p95Ms", samples.percentileMs(95));
          out.put(prefix + ".maxMs", samples.percentileMs(100));
        });
    results.writeToJson(out);
    return failures.isEmpty();
  }

  private void withNewClusters(String phase, Measurement measurement)
      throws IOException, InterruptedException {
    Path home = directory.resolve("active" + ++clusterCount);
    ClusterSpec spec =
        SystemBench.baseClusterSpec(home)
            .setMemberNames(
                IntStream.rangeClosed(1, MEMBERS).mapToObj(i -> "lb" + i).toArray(String[]::new))
            .addConfigLine("haproxy { mode = active-active, summed-tables = [rates] }");
    SsyncdCluster.addConfiguredSettings(spec);
    List<HaproxyProcess> peers = new ArrayList<>();
    try (HaproxyCluster cluster = new HaproxyCluster(spec, SUMMED_SECTIONS)) {
      List<TestClusterMember> members = cluster.daemons().members();
      for (TestClusterMember member : members) {
        SsyncdCluster.restoreDefaults(member);
      }
      List<Host> peerHosts = Host.createLoopbackHosts(MEMBERS);
      StandbyLagBenchmark.startPlainPeers(home, peerHosts, PLAIN_SECTIONS, peers);
      TestClusterMember leader = cluster.start();
      List<Host> hosts = members.stream().map(TestClusterMember::host).toList();
      List<Balancers> clusters =
          List.of(
              new Balancers("ssyncd", cluster.proxies(), hosts, members),
              new Balancers("peers", peers, peerHosts, List.of()));
      long term = SsyncdCluster.readTerm(leader);
      for (Balancers each : clusters) {
        warmUp(each);
      }
      measurement.run(clusters);
      long newTerms = SsyncdCluster.readTerm(cluster.daemons().awaitLeader()) - term;
      results.add("ssyncd." + phase + ".newTerms", newTerms);
      if (newTerms > 0) {
        fail("There was an election (" + phase + ").");
      }
    } finally {
      peers.forEach(HaproxyProcess::close);
    }
  }

  /** Creates the regular clients' entries, and lets the JIT compile the daemons' code. */
  private void warmUp(Balancers cluster) throws IOException, InterruptedException {
    System.err.println("bench: haproxy-active, warming up " + cluster.name());
    try (PipelinedConnections load = new PipelinedConnections(cluster.proxies())) {
      double unused =
          sendAtRate(
              load,
              WARM_UP_RATE,
              WARM_UP_RATE * WARM_UP_SECONDS,
              i ->
                  load.add(
                      random.nextInt(MEMBERS),
                      i % REGULAR_CLIENTS,
                      i < REGULAR_CLIENTS ? Kind.PROXIED : chooseStickyKind()));
    }
  }

  private void measureSteadyPhases(List<Balancers> clusters, List<String> phases, int rounds)
      throws IOException, InterruptedException {
    for (int round = 0; round < rounds; round++) {
      for (Balancers cluster : clusters) {
        if (phases.contains("lag")) {
          measureLag(cluster);
        }
        if (phases.contains("limit")) {
          for (int rate : LIMIT_RATES) {
            for (int trial = 0; trial < LIMIT_TRIALS; trial++) {
              results.add(
                  cluster.name() + ".limit.admittedAt" + rate,
                  countAdmitted(cluster, nextClient++, rate, () -> true));
            }
          }
        }
        if (phases.contains("cpu")) {
          measureCpu(cluster);
        }
      }
    }
  }

  /** Nine of ten requests only renew their entry, because two cores cannot proxy them all. */
  private Kind chooseStickyKind() {
    return random.nextInt(10) == 0 ? Kind.PROXIED : Kind.TRACKED;
  }

  /** Sends the numbered requests in batches, which grow while it is late. Returns its rate. */
  private static double sendAtRate(
      PipelinedConnections load, int perSecond, int count, IntConsumer addRequest)
      throws IOException, InterruptedException {
    Schedule schedule = Schedule.perSecond(BATCHES_PER_SECOND);
    for (int batch = 0, sent = 0; sent < count; batch++) {
      while (schedule.dueNanos(batch + 1) - System.nanoTime() < 0
          && (batch + 1L) * perSecond / BATCHES_PER_SECOND - sent < MAX_BATCH) {
        batch++;
      }
      int first = sent;
      while (sent < Math.min(count, (batch + 1L) * perSecond / BATCHES_PER_SECOND)) {
        addRequest.accept(sent++);
      }
      schedule.awaitDue(batch);
      if (load.exchange() != sent - first) {
        throw new IOException("HAProxy denied a client that was below its limit.");
      }
    }
    return 1e9 * count / (System.nanoTime() - schedule.startNanos());
  }

  private void measureLag(Balancers cluster) throws IOException, InterruptedException {
    Map<String, Long> responseNanos = new LinkedHashMap<>();
    try (PipelinedConnections load = new PipelinedConnections(cluster.proxies());
        StickEntryProbe probe = new StickEntryProbe(cluster.proxies())) {
      Schedule schedule = Schedule.perSecond(NEW_CLIENTS_PER_SECOND);
      int count = NEW_CLIENTS_PER_SECOND * SECONDS;
      for (int i = 0; i < count; i++) {
        int client = nextClient++;
        load.add(random.nextInt(MEMBERS), client, Kind.PROXIED);
        schedule.awaitDue(i);
        if (load.exchange() == 1 && random.nextInt(CLIENTS_PER_LAG_SAMPLE) == 0) {
          responseNanos.put(PipelinedConnections.cookie(client), System.nanoTime());
          probe.watch(PipelinedConnections.cookie(client));
        }
      }
      String prefix = cluster.name() + ".lag";
      requireRate(
          prefix,
          1e9 * count / (System.nanoTime() - schedule.startNanos()),
          NEW_CLIENTS_PER_SECOND);
      long[] nanos = new long[responseNanos.size()];
      int next = 0;
      for (Map.Entry<String, Long> sample : responseNanos.entrySet()) {
        nanos[next++] = probe.awaitArrivalNanos(sample.getKey()) - sample.getValue();
      }
      LatencySamples samples = new LatencySamples(nanos);
      results.add(prefix + ".roundP50Ms", samples.percentileMs(50));
      results.add(prefix + ".roundP95Ms", samples.percentileMs(95));
      lags.merge(prefix, samples, LatencySamples::concat);
    }
  }

  /**
   * Sends a new client's requests to all balancers at once, and returns how many were admitted. It
   * ends within the limit's period, or as soon as all balancers deny the client.
   */
  private static int countAdmitted(
      Balancers cluster, int client, int perSecond, BooleanSupplier proceed)
      throws IOException, InterruptedException {
    Schedule schedule = Schedule.perSecond(perSecond);
    int admitted = 0;
    try (PipelinedConnections load = new PipelinedConnections(cluster.proxies())) {
      int sent = 0;
      int latest;
      do {
        for (int balancer = 0; balancer < MEMBERS; balancer++) {
          load.add(balancer, client, Kind.COUNTED);
        }
        schedule.awaitDue(sent);
        latest = load.exchange();
        admitted += latest;
        sent += MEMBERS;
      } while (latest > 0 && sent < LIMIT_SECONDS * perSecond && proceed.getAsBoolean());
    }
    return admitted;
  }

  private void measureCpu(Balancers cluster) throws IOException, InterruptedException {
    String prefix = cluster.name() + ".cpu";
    try (PipelinedConnections load = new PipelinedConnections(cluster.proxies())) {
      IntConsumer request =
          i -> load.add(random.nextInt(MEMBERS), i % REGULAR_CLIENTS, chooseStickyKind());
      double unused = sendAtRate(load, RATE, RATE * SECONDS / 3, request);
      MemberTraffic traffic = MemberTraffic.read(cluster.hosts());
      Map<String, ProcessCounters> processes = readCpuCounters(cluster);
      double reached = sendAtRate(load, RATE, RATE * SECONDS, request);
      addCpu(prefix, processes);
      results.add(
          prefix + ".bytesPerSecond", bytesSince(traffic, prefix) * reached / RATE / SECONDS);
      requireRate(prefix, reached, RATE);
    }
  }

  private static Map<String, ProcessCounters> readCpuCounters(Balancers cluster)
      throws IOException {
    Map<String, ProcessCounters> processes = new TreeMap<>();
    for (int i = 0; i < MEMBERS; i++) {
      processes.put(
          "haproxy" + (i + 1), ProcessCounters.read(cluster.proxies().get(i).workerPid()));
    }
    for (Map.Entry<String, TestClusterMember> daemon : daemonsByRole(cluster).entrySet()) {
      processes.put(daemon.getKey(), ProcessCounters.read(daemon.getValue().daemonProcess().pid()));
    }
    return processes;
  }

  /**
   * Names the daemons {@code leader}, {@code follower1} and so on, so that rounds can be merged.
   */
  private static Map<String, TestClusterMember> daemonsByRole(Balancers cluster) {
    Map<String, TestClusterMember> daemons = new TreeMap<>();
    int followers = 0;
    for (TestClusterMember member : cluster.daemons()) {
      boolean leads = member.status().orElseThrow().path("leader").asText().equals(member.name());
      daemons.put(leads ? "leader" : "follower" + ++followers, member);
    }
    return daemons;
  }

  private void addCpu(String prefix, Map<String, ProcessCounters> processes) throws IOException {
    double total = 0;
    for (Map.Entry<String, ProcessCounters> process : processes.entrySet()) {
      double percent = process.getValue().usageUntilNow().cpuPercent();
      results.add(prefix + "." + process.getKey() + ".cpuPercent", percent);
      total += percent;
    }
    results.add(prefix + ".totalCpuPercent", total);
  }

  private void measureFlood(Balancers cluster, String phase, int addresses)
      throws IOException, InterruptedException {
    String prefix = cluster.name() + "." + phase;
    boolean sticky = phase.equals("sticky-flood");
    boolean summed = !cluster.daemons().isEmpty();
    String table = summed ? "rates.others" : "rates";
    addMemory(prefix, cluster, "Before");
    long[] expected = new long[MEMBERS];
    for (int i = 0; i < MEMBERS; i++) {
      expected[i] = cluster.proxies().get(i).entryCount(table) + addresses;
    }
    int firstAddress = nextClient;
    nextClient += addresses;
    MemberTraffic traffic = MemberTraffic.read(cluster.hosts());
    Map<String, ProcessCounters> processes = readCpuCounters(cluster);
    ExecutorService thread = Executors.newSingleThreadExecutor(Threads.daemonFactory("flood"));
    try (PipelinedConnections load = new PipelinedConnections(cluster.proxies())) {
      IntConsumer request =
          i -> {
            int balancer = random.nextInt(MEMBERS);
            expected[balancer] -= summed ? 1 : 0;
            load.add(balancer, firstAddress + i, sticky ? chooseStickyKind() : Kind.COUNTED);
          };
      int clientsBefore = nextClient;
      AtomicBoolean flooding = new AtomicBoolean(true);
      Future<Map<Integer, Integer>> admitted = thread.submit(() -> probeLimit(cluster, flooding));
      requireRate(prefix, sendAtRate(load, RATE, addresses, request), RATE);
      long endNanos = System.nanoTime();
      flooding.set(false);
      addCpu(prefix, processes);
      Map<Integer, Integer> mostAdmitted = admitted.get();
      // Each limited client has used all balancers.
      Arrays.setAll(expected, i -> expected[i] + nextClient - clientsBefore);
      awaitEntries(prefix + ".counters", cluster, table, expected, endNanos);
      if (sticky) {
        Arrays.fill(expected, REGULAR_CLIENTS + addresses);
        awaitEntries(prefix + ".sticky", cluster, "shop", expected, endNanos);
      }
      mostAdmitted.forEach((rate, most) -> results.add(prefix + ".mostAdmittedAt" + rate, most));
    } catch (ExecutionException e) {
      throw new IOException("A limited client's request failed.", e);
    } finally {
      thread.shutdownNow();
    }
    results.add(prefix + ".trafficMb", bytesSince(traffic, prefix) / MEGABYTE);
    addMemory(prefix, cluster, "");
    addOverflows(prefix, cluster);
  }

  /** Returns the most requests that the limit admitted at each rate, while the flag was set. */
  private Map<Integer, Integer> probeLimit(Balancers cluster, AtomicBoolean flooding)
      throws IOException, InterruptedException {
    Map<Integer, Integer> most = new TreeMap<>();
    for (int trial = 0; flooding.get(); trial++) {
      int rate = LIMIT_RATES.get(trial % LIMIT_RATES.size());
      most.merge(rate, countAdmitted(cluster, nextClient++, rate, flooding::get), Math::max);
    }
    return most;
  }

  /** Records how many entries never arrived, and how long after the flood the last one did. */
  private void awaitEntries(
      String prefix, Balancers cluster, String table, long[] expected, long endNanos)
      throws IOException, InterruptedException {
    long fewestMissing = Long.MAX_VALUE;
    long progressNanos = System.nanoTime();
    while (fewestMissing > 0 && System.nanoTime() - progressNanos < STALL_NANOS) {
      long missing = 0;
      for (int i = 0; i < MEMBERS; i++) {
        missing += Math.max(0, expected[i] - cluster.proxies().get(i).entryCount(table));
      }
      if (missing < fewestMissing) {
        fewestMissing = missing;
        progressNanos = System.nanoTime();
      }
      TimeUnit.MILLISECONDS.sleep(10);
    }
    results.add(prefix + "Missing", fewestMissing);
    results.add(prefix + "ArrivedAfterMs", (progressNanos - endNanos) / 1e6);
  }

  private void addMemory(String prefix, Balancers cluster, String suffix) {
    daemonsByRole(cluster)
        .forEach(
            (role, member) -> {
              String name = prefix + "." + role;
              results.add(
                  name + ".rssMb" + suffix, member.daemonProcess().residentKb() * 1024 / MEGABYTE);
              results.add(name + ".heapMb" + suffix, LiveHeapMeter.measureBytes(member) / MEGABYTE);
            });
  }

  /** Records the overflows of all members' queues, and names each queue that had some. */
  private void addOverflows(String prefix, Balancers cluster) {
    Map<String, Long> overflows = new TreeMap<>();
    for (TestClusterMember member : cluster.daemons()) {
      for (JsonNode queue : member.status().orElseThrow().required("queues")) {
        long count = queue.required("overflows").asLong();
        overflows.merge("total", count, Long::sum);
        if (count > 0) {
          overflows.merge(queue.required("name").asText(), count, Long::sum);
        }
      }
    }
    overflows.forEach((queue, count) -> results.add(prefix + ".overflows." + queue, count));
  }

  private long bytesSince(MemberTraffic start, String window) {
    if (!start.isStillConnected()) {
      fail("Members have reconnected, so some traffic was not counted (" + window + ").");
    }
    return start.bytesUntilNow();
  }

  private void requireRate(String window, double reached, int rate) {
    if (reached < MIN_RATE_FRACTION * rate) {
      fail(
          "The load reached only %d requests a second (%s)."
              .formatted(Math.round(reached), window));
    }
  }

  private void fail(String reason) {
    System.err.println("bench: " + reason + " The run fails.");
    failures.add(reason);
  }
}
