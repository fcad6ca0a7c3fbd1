package io.ssyncd.bench;

import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.HaproxyCluster;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.zip.CRC32;
import org.awaitility.Awaitility;

/**
 * Three real HAProxys whose stick table is replicated by ssyncd or by plain peers. Each record is
 * the entry of a client whose request reached a server.
 */
abstract class StickTableCluster implements MeasuredCluster {
  private static final String TABLE = "shop";
  private static final int CAPACITY = 4_000_000;
  private static final int MAX_PIPELINED = 50;
  private static final String SECTIONS =
      HaproxyProcess.stickyBackend(
          "type string len 32 size " + CAPACITY + " expire 12h", "web1", "web2", "web3");

  /** A member that uses less CPU time has finished the background work of a burst. */
  private static final int QUIET_CPU_PERCENT = 20;

  /** The first HAProxy serves the clients. */
  final List<HaproxyProcess> proxies = new ArrayList<>();

  private int entries;

  /** Starts all processes. The caller must close the cluster even if this fails. */
  abstract void start() throws IOException;

  /** Directs the load to the current leader, and returns whether there was an election. */
  abstract boolean followLeader();

  /** Waits until all entries are durable. HAProxys can have them before that. */
  abstract void awaitCommitted();

  int entryCount() {
    return entries;
  }

  @Override
  public List<Long> haproxyPids() throws IOException {
    List<Long> pids = new ArrayList<>();
    for (HaproxyProcess haproxy : proxies) {
      pids.add(haproxy.workerPid());
    }
    return pids;
  }

  /** Returns when all three HAProxys have the entries. */
  @Override
  public void createRecords(SessionKeyGenerator keys, int count) {
    StickTableBenchmark.sendRequests(
        proxies.get(0), IntStream.range(0, count).mapToObj(keys::key).toList());
    entries += count;
    proxies.forEach(this::awaitEntries);
  }

  @Override
  public void createRecordsAtRate(SessionKeyGenerator keys, int perSecond, int seconds)
      throws IOException, InterruptedException {
    try (PipelinedConnections client = new PipelinedConnections(proxies.subList(0, 1))) {
      Schedule schedule = Schedule.perSecond(perSecond);
      for (int i = 0; i < perSecond * seconds; i++) {
        schedule.awaitDue(i);
        client.addWithCookie(0, keys.key(i));
        // Overdue requests are pipelined, so that a slow response does not lower the rate.
        if (i % MAX_PIPELINED == 0 || schedule.dueNanos(i + 1) - System.nanoTime() > 0) {
          entries += client.exchange();
        }
      }
      entries += client.exchange();
    }
  }

  /**
   * Measures how soon the other two HAProxys have a new entry, at a rate that samples every client.
   *
   * @param source the index of the HAProxy that receives the clients
   */
  LatencySamples measureLag(int source, int seconds) throws IOException, InterruptedException {
    List<HaproxyProcess> sourceFirst = new ArrayList<>(proxies);
    Collections.swap(sourceFirst, 0, source);
    StickyClientLoad load = new StickyClientLoad(sourceFirst.get(0), entries);
    LatencySamples samples =
        StandbyLagBenchmark.measureLag(
            sourceFirst, load, StickyClientLoad.GROUPS_PER_SECOND, seconds);
    entries += samples.count();
    return samples;
  }

  /** Kills a standby's HAProxy, and returns the seconds from its start until it is full again. */
  double measureRefill() throws IOException {
    HaproxyProcess standby = proxies.get(1);
    ProcessHandle worker = ProcessHandle.of(standby.workerPid()).orElseThrow();
    standby.close();
    Awaitility.await("the exit of HAProxy's worker")
        .atMost(DaemonCluster.TIMEOUT)
        // A zombie counts as alive, but has no command.
        .until(() -> worker.info().command().isEmpty());
    long began = System.nanoTime();
    awaitEntries(standby.start());
    return LatencyBenchmark.secondsSince(began);
  }

  private void awaitEntries(HaproxyProcess haproxy) {
    Awaitility.await(entries + " entries in the HAProxy of " + haproxy.configFile())
        .atMost(DaemonCluster.TIMEOUT)
        .pollInterval(Duration.ofMillis(20))
        .until(() -> haproxy.entryCount(TABLE), count -> count >= entries);
  }

  /** Waits for read-backs and snapshots, which would otherwise slow the next product's turn. */
  void awaitQuiet() {
    Awaitility.await("quiet members").atMost(DaemonCluster.TIMEOUT).until(this::staysQuiet);
  }

  private boolean staysQuiet() throws IOException, InterruptedException {
    List<ProcessCounters> members = new ArrayList<>();
    for (long pid : memberPids()) {
      members.add(ProcessCounters.read(pid));
    }
    TimeUnit.MILLISECONDS.sleep(500);
    for (ProcessCounters member : members) {
      if (member.usageUntilNow().cpuPercent() > QUIET_CPU_PERCENT) {
        return false;
      }
    }
    return true;
  }

  /** Also requires that all three HAProxys assign the same server to each key. */
  @Override
  public void verify() throws IOException {
    proxies.forEach(this::awaitEntries);
    List<LongSummaryStatistics> tables = new ArrayList<>();
    for (HaproxyProcess haproxy : proxies) {
      LongSummaryStatistics table = readChecksums(haproxy);
      tables.add(table);
      if (table.getCount() != entries || table.getSum() != tables.get(0).getSum()) {
        throw new IOException(
            "The HAProxy of %s has %d entries with a server, which differ from the %d created."
                .formatted(haproxy.configFile(), table.getCount(), entries));
      }
    }
    if (followLeader()) {
      throw new IOException("There was an election, so the results are invalid.");
    }
  }

  private static LongSummaryStatistics readChecksums(HaproxyProcess haproxy) throws IOException {
    try (SocketChannel socket =
        SocketChannel.open(UnixDomainSocketAddress.of(haproxy.adminSocket()))) {
      socket.write(StandardCharsets.US_ASCII.encode("show table " + TABLE + "\n"));
      return new BufferedReader(Channels.newReader(socket, StandardCharsets.ISO_8859_1))
          .lines()
          .filter(line -> line.contains(" server_key=web"))
          .mapToLong(StickTableCluster::checksumOfKeyAndServer)
          .summaryStatistics();
    }
  }

  private static long checksumOfKeyAndServer(String line) {
    String key = line.substring(line.indexOf(" key="), line.indexOf(" use="));
    String server = line.substring(line.indexOf(" server_key="));
    CRC32 checksum = new CRC32();
    checksum.update((key + server).getBytes(StandardCharsets.ISO_8859_1));
    return checksum.getValue();
  }

  /** The members are the HAProxys, so the leader's usage includes the clients' requests. */
  static final class WithPlainPeers extends StickTableCluster {
    private final Path directory;

    WithPlainPeers(Path directory) {
      this.directory = directory;
    }

    @Override
    void start() throws IOException {
      StandbyLagBenchmark.startPlainPeers(
          directory, Host.createLoopbackHosts(3), SECTIONS, proxies);
    }

    @Override
    boolean followLeader() {
      return false;
    }

    /** Plain peers store nothing. */
    @Override
    void awaitCommitted() {}

    @Override
    public List<Long> memberPids() throws IOException {
      return haproxyPids();
    }

    @Override
    public void close() {
      proxies.forEach(HaproxyProcess::close);
    }
  }

  /** The members are daemons with TLS, the admin socket and a limit that matches the table. */
  static final class WithSsyncd extends StickTableCluster {
    private final HaproxyCluster cluster;
    private final UnpackedDistribution release;
    private final Path runDirectory;
    private List<TestClusterMember> leaderFirst = List.of();
    private long term;

    WithSsyncd(Path directory, UnpackedDistribution release) throws IOException {
      ClusterSpec spec =
          SystemBench.baseClusterSpec(directory)
              .enableTls()
              .addConfigLine("haproxy.max-entries = " + CAPACITY);
      SsyncdCluster.addConfiguredSettings(spec);
      this.release = release;
      cluster = new HaproxyCluster(spec, SECTIONS);
      runDirectory = SsyncdCluster.createRunDirectory();
    }

    @Override
    void start() throws IOException {
      for (TestClusterMember member : cluster.daemons().members()) {
        SsyncdCluster.install(member, release, runDirectory);
      }
      useLeader(cluster.start());
    }

    boolean usesClassArchive() throws IOException {
      return Files.readString(Path.of("/proc/" + memberPids().get(0) + "/maps"))
          .lines()
          .anyMatch(line -> line.matches(".*/ssyncd-\\w+\\.jsa"));
    }

    @Override
    boolean followLeader() {
      long before = term;
      useLeader(cluster.daemons().awaitLeader());
      return term != before;
    }

    @Override
    void awaitCommitted() {
      Awaitility.await(entryCount() + " committed entries")
          .atMost(DaemonCluster.TIMEOUT)
          .pollDelay(Duration.ZERO)
          .pollInterval(Duration.ofMillis(20))
          .until(
              () -> leaderFirst.get(0).status().orElseThrow().at("/sessions/haproxy/" + TABLE),
              count -> count.asInt() >= entryCount());
    }

    private void useLeader(TestClusterMember leader) {
      term = SsyncdCluster.readTerm(leader);
      leaderFirst =
          Stream.concat(Stream.of(leader), cluster.daemons().followers().stream()).toList();
      proxies.clear();
      leaderFirst.forEach(member -> proxies.add(cluster.haproxy(member)));
    }

    @Override
    public List<Long> memberPids() {
      return leaderFirst.stream().map(member -> member.daemonProcess().pid()).toList();
    }

    @Override
    public void close() {
      cluster.close();
      try {
        SystemBench.deleteRecursively(runDirectory);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }
}
