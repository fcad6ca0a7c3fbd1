package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.SimulatedDatasetHost;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/**
 * Measures how long it takes to copy a 1 GB btrfs dataset from the leader to both followers over
 * TLS. Also measures the replication latency of sessions during the copy.
 *
 * <p>The baseline copies the same data without ssyncd, through two plain pipes from {@code btrfs
 * send} to {@code btrfs receive}. Each round uses new file systems and daemons, and the two methods
 * take turns to go first. A copy ends when the receivers have synced to disk. Both methods run
 * beside 1,000 new sessions a second.
 *
 * <p>The daemons run with {@code data.limit = off}, because a gigabyte takes 20 s at the default
 * limit, and with an election timeout of 5 s.
 *
 * <p>The JSON results are medians:
 *
 * <ul>
 *   <li>{@code pipeS}, {@code unlimitedS}: the duration of the baseline and of ssyncd's copy.
 *   <li>{@code unlimitedToPipe}: the ratio of these durations.
 *   <li>{@code pipeDaemonCpuS}, {@code unlimitedDaemonCpuS}: the CPU time of all daemons during the
 *       copy, without the {@code btrfs} processes.
 *   <li>{@code daemonCpuSPerGb}: the daemons' CPU time to send and receive one gigabyte. The cost
 *       of the sessions, as measured during the baseline, is subtracted.
 * </ul>
 */
final class DatasetCopyBenchmark {
  private static final String SET = "bench";
  private static final List<String> MEMBERS = List.of("lb1", "lb2", "lb3");
  private static final long DISK_BYTES = 5L << 30;
  private static final int RATE = 1_000;
  private static final int SECONDS = 3;
  private static final Duration TIMEOUT = Duration.ofMinutes(5);

  private enum CopyMethod {
    PIPE("pipe"),
    UNLIMITED("unlimited");

    private final String word;

    CopyMethod(String word) {
      this.word = word;
    }
  }

  private record CopyCost(double seconds, double daemonCpuSeconds) {}

  private final Path directory;
  private final int megabytes;
  private final BenchmarkResults rounds = new BenchmarkResults();

  /** Creates a benchmark whose dataset consists of the given number of 1 MB files. */
  DatasetCopyBenchmark(Path directory, int megabytes) {
    this.directory = directory;
    this.megabytes = megabytes;
  }

  void run(int roundCount, ObjectNode out) throws IOException {
    for (int i = 1; i <= roundCount; i++) {
      System.err.println("bench: data, round " + i + " of " + roundCount);
      Path round = Files.createDirectory(directory.resolve("data"));
      try (SimulatedDatasetHost one =
              SimulatedDatasetHost.createWithBtrfs(round.resolve("1"), DISK_BYTES);
          SimulatedDatasetHost two =
              SimulatedDatasetHost.createWithBtrfs(round.resolve("2"), DISK_BYTES);
          SimulatedDatasetHost three =
              SimulatedDatasetHost.createWithBtrfs(round.resolve("3"), DISK_BYTES);
          DaemonCluster cluster = createCluster(round, List.of(one, two, three))) {
        measureRound(cluster, List.of(one, two, three), /* pipeFirst= */ i % 2 == 0);
      }
      SystemBench.deleteRecursively(round);
    }
    out.put("megabytes", megabytes);
    rounds.writeToJson(out);
    rounds.writeRatio(out, "unlimitedToPipe", "unlimitedS", "pipeS");
  }

  private static DaemonCluster createCluster(
      Path roundDirectory, List<SimulatedDatasetHost> disks) {
    // Use a long election timeout, because all Raft logs and dataset replicas share one disk, so an
    // fsync can stall. A stall should appear as latency, and should not cause an election.
    ClusterSpec spec =
        SystemBench.threeMemberSpec(roundDirectory)
            .enableTls()
            .simulateRealPoundWriteLatency()
            .electionTimeout(Duration.ofSeconds(5));
    spec.addConfigLine("data.limit = off");
    List<Host> hosts = new ArrayList<>();
    for (Host host : Host.createLoopbackHosts(disks.size())) {
      SimulatedDatasetHost disk = disks.get(hosts.size());
      spec.addMemberConfigLine(
          MEMBERS.get(hosts.size()),
          "data.sets.%s { btrfs = \"%2$s/live\", copies = \"%2$s/copies\" }"
              .formatted(SET, disk.mountPoint()));
      hosts.add(new Host(host.address(), disk.commandPrefixToEnterMountNamespace()));
    }
    return spec.onHosts(hosts).build();
  }

  private void measureRound(
      DaemonCluster cluster, List<SimulatedDatasetHost> disks, boolean pipeFirst)
      throws IOException {
    runShell(
        disks.get(0),
        "btrfs subvolume create live; head -c %dMB /dev/urandom | split -b 1MB - live/; sync -f ."
            .formatted(megabytes));
    cluster.startPounds().start().awaitLeader();
    cluster.members().get(0).runCtl("switch", "master").assertSuccess();
    TestClusterMember leader = cluster.awaitLeader();
    ReplicationLatencyProbe latency = new ReplicationLatencyProbe(cluster, leader);
    latency.measure("warm", RATE, SECONDS);
    recordLatency("alone", latency.measure("alone", RATE, SECONDS).untilSeenOnAllMembers());

    CopyCost pipe;
    CopyCost ssyncd;
    if (pipeFirst) {
      pipe = measureCopy(cluster, disks, latency, CopyMethod.PIPE);
      ssyncd = measureCopy(cluster, disks, latency, CopyMethod.UNLIMITED);
    } else {
      ssyncd = measureCopy(cluster, disks, latency, CopyMethod.UNLIMITED);
      pipe = measureCopy(cluster, disks, latency, CopyMethod.PIPE);
    }
    double sessionCpuSeconds = pipe.daemonCpuSeconds() / pipe.seconds() * ssyncd.seconds();
    double transferredGb = (MEMBERS.size() - 1) * megabytes / 1000.0;
    rounds.add("daemonCpuSPerGb", (ssyncd.daemonCpuSeconds() - sessionCpuSeconds) / transferredGb);
  }

  private CopyCost measureCopy(
      DaemonCluster cluster,
      List<SimulatedDatasetHost> disks,
      ReplicationLatencyProbe latency,
      CopyMethod method)
      throws IOException {
    TestClusterMember leader = cluster.awaitLeader();
    double cpuAtStart = readDaemonCpuSeconds(cluster);
    long start = System.nanoTime();
    CompletableFuture<CopyCost> copied =
        runInBackground(() -> copyDatasetToFollowers(cluster.members(), leader, disks, method))
            .thenApply(
                unused ->
                    new CopyCost(
                        LatencyBenchmark.secondsSince(start),
                        readDaemonCpuSeconds(cluster) - cpuAtStart));
    // Measure latency in one-second runs, and stop as soon as the copy has finished. Samples taken
    // after the copy would make the percentiles look too good.
    LatencySamples latencyDuringCopy = new LatencySamples(new long[0]);
    for (int i = 0; !copied.isDone(); i++) {
      latencyDuringCopy =
          latencyDuringCopy.concat(
              latency.measure(method.word + i, RATE, 1).untilSeenOnAllMembers());
    }
    CopyCost cost = copied.join();
    rounds.add(method.word + "S", cost.seconds());
    rounds.add(method.word + "DaemonCpuS", cost.daemonCpuSeconds());
    recordLatency(method.word, latencyDuringCopy);
    String checkFileCount =
        "[ $(find %s -type f -size 1000000c | wc -l) -ge %d ]"
            .formatted(method == CopyMethod.PIPE ? "sent" : "copies", megabytes);
    disks.forEach(disk -> runShell(disk, checkFileCount));
    return cost;
  }

  private static double readDaemonCpuSeconds(DaemonCluster cluster) {
    return cluster.members().stream()
        .map(member -> ProcessHandle.of(member.daemonProcess().pid()).orElseThrow())
        .mapToDouble(daemon -> daemon.info().totalCpuDuration().orElseThrow().toMillis() / 1000.0)
        .sum();
  }

  private void recordLatency(String name, LatencySamples latency) {
    rounds.add(name + "P50Ms", latency.percentileMs(50));
    rounds.add(name + "P99Ms", latency.percentileMs(99));
  }

  private static void copyDatasetToFollowers(
      List<TestClusterMember> members,
      TestClusterMember leader,
      List<SimulatedDatasetHost> disks,
      CopyMethod method) {
    int leaderIndex = members.indexOf(leader);
    SimulatedDatasetHost from = disks.get(leaderIndex);
    if (method == CopyMethod.PIPE) {
      runShell(from, "btrfs subvolume snapshot -r live sent");
    } else {
      sendDatasetCommand(leader, "data-start");
    }
    IntStream.range(0, members.size())
        .filter(i -> i != leaderIndex)
        .mapToObj(
            i ->
                runInBackground(
                    () -> copyDatasetToFollower(from, members.get(i), disks.get(i), method)))
        .toList()
        .forEach(CompletableFuture::join);
  }

  private static void copyDatasetToFollower(
      SimulatedDatasetHost leaderDisk,
      TestClusterMember follower,
      SimulatedDatasetHost followerDisk,
      CopyMethod method) {
    if (method == CopyMethod.PIPE) {
      runShell(
          followerDisk,
          "'%s' btrfs send -q '%s/sent' | btrfs receive -q ."
              .formatted(
                  String.join("' '", leaderDisk.commandPrefixToEnterMountNamespace()),
                  leaderDisk.mountPoint()));
    } else {
      sendDatasetCommand(follower, "data-pull");
    }
    runShell(followerDisk, "sync -f .");
  }

  private static CompletableFuture<Void> runInBackground(Runnable work) {
    return CompletableFuture.runAsync(work, task -> new Thread(task, "bench-copy").start());
  }

  private static void runShell(SimulatedDatasetHost host, String shellCommand) {
    host.run("sh", "-ec", "cd \"$0\"; " + shellCommand, host.mountPoint().toString())
        .assertSuccess();
  }

  private static void sendDatasetCommand(TestClusterMember member, String commandName) {
    try {
      ControlSocketClient.Reply reply =
          ControlSocketClient.send(
              member.controlSocket(),
              ControlSocketClient.newRequest(commandName).put("set", SET),
              TIMEOUT);
      if (reply.exitCode() != 0) {
        throw new IOException(
            commandName + ": " + reply.error() + member.describeStatusAndLogTail());
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
