package io.ssyncd.bench;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.SimulatedDatasetHost;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Times the main operations on a replicated btrfs dataset of many small files, with default
 * settings. The contents are verified between the timed phases. The JSON results include:
 *
 * <ul>
 *   <li>{@code startS}: the duration of {@code ssyncdctl data start}, which turns replication on.
 *   <li>{@code firstCopyS}: the time for the initial copy to both followers.
 *   <li>{@code firstCopyElections}: the number of Raft elections during the initial copy. Each
 *       election restarts the copy.
 *   <li>{@code changeS}: the time to replicate 100 rewritten files.
 *   <li>{@code handoverS}: the time for a leadership transfer while 100 files are still
 *       unreplicated.
 *   <li>{@code failoverS}: the time from killing the leader until the dataset is writable on the
 *       new leader.
 *   <li>{@code rejoinS}: the time from restarting the killed member until its replica is up to
 *       date.
 * </ul>
 */
final class LargeDatasetBenchmark {
  private static final String SET = "bench";
  private static final List<String> MEMBERS = List.of("lb1", "lb2", "lb3");
  private static final int FILE_BYTES = 10_000;
  private static final int FILES_PER_DIRECTORY = 1_000;
  private static final int CHANGED_FILES = 100;
  private static final Duration TIMEOUT = Duration.ofMinutes(10);

  /** The number of clock ticks per second, the unit of the CPU times in /proc/PID/stat. */
  private static final double TICKS_PER_SECOND = 100;

  private final DaemonCluster cluster;
  private final List<SimulatedDatasetHost> disks;
  private final BenchmarkResults rounds;

  /** CPU seconds of all daemons, and of their child processes that have ended. */
  private record CpuTime(double daemonSeconds, double exitedChildrenSeconds) {}

  private LargeDatasetBenchmark(
      DaemonCluster cluster, List<SimulatedDatasetHost> disks, BenchmarkResults rounds) {
    this.cluster = cluster;
    this.disks = disks;
    this.rounds = rounds;
  }

  /**
   * Runs the benchmark {@code roundCount} times and writes the results to {@code out}.
   *
   * @param fileCount the number of files in the dataset; it is rounded up so that every directory
   *     has the same number of files
   */
  static void run(Path directory, int fileCount, int roundCount, ObjectNode out)
      throws IOException {
    int directories = (fileCount + FILES_PER_DIRECTORY - 1) / FILES_PER_DIRECTORY;
    long diskBytes = (1L << 30) + 3L * fileCount * FILE_BYTES;
    BenchmarkResults rounds = new BenchmarkResults();
    for (int i = 1; i <= roundCount; i++) {
      System.err.println("bench: large dataset, round " + i + " of " + roundCount);
      Path round = Files.createDirectory(directory.resolve("large"));
      try (SimulatedDatasetHost one =
              SimulatedDatasetHost.createWithBtrfs(round.resolve("1"), diskBytes);
          SimulatedDatasetHost two =
              SimulatedDatasetHost.createWithBtrfs(round.resolve("2"), diskBytes);
          SimulatedDatasetHost three =
              SimulatedDatasetHost.createWithBtrfs(round.resolve("3"), diskBytes);
          DaemonCluster cluster = createCluster(round, List.of(one, two, three))) {
        new LargeDatasetBenchmark(cluster, List.of(one, two, three), rounds)
            .measureAllReplicationScenarios(directories);
      }
      SystemBench.deleteRecursively(round);
    }
    out.put("files", directories * FILES_PER_DIRECTORY);
    out.put("bytes", (long) directories * FILES_PER_DIRECTORY * FILE_BYTES);
    rounds.writeToJson(out);
  }

  private static DaemonCluster createCluster(
      Path roundDirectory, List<SimulatedDatasetHost> disks) {
    ClusterSpec spec =
        SystemBench.baseClusterSpec(roundDirectory).useProductionElectionTimeout().enableTls();
    List<Host> hosts = new ArrayList<>();
    for (Host host : Host.createLoopbackHosts(disks.size())) {
      SimulatedDatasetHost disk = disks.get(hosts.size());
      // Mount with noatime, because each checksum verification would otherwise change the access
      // time of every file.
      runShell(disk, "mount -o remount,noatime \"$PWD\"");
      spec.addMemberConfigLine(
          MEMBERS.get(hosts.size()),
          "data.sets.%s { btrfs = \"%2$s/live\", copies = \"%2$s/copies\" }"
              .formatted(SET, disk.mountPoint()));
      hosts.add(new Host(host.address(), disk.commandPrefixToEnterMountNamespace()));
    }
    return spec.onHosts(hosts).build();
  }

  private void measureAllReplicationScenarios(int directoryCount) throws IOException {
    TestClusterMember first = cluster.members().get(0);
    runShell(datasetDiskOf(first), "btrfs subvolume create live");
    for (int i = 0; i < directoryCount; i++) {
      writeFiles(first, "d" + i, FILES_PER_DIRECTORY);
    }
    runShell(datasetDiskOf(first), "sync -f .");
    String checksum = computeDirectoryChecksum(first, "live");
    cluster.start().awaitLeader();
    sendControlRequest(first, newBecomeLeaderRequest());
    measureInitialReplication(first);
    verifyReplicaChecksums(checksum);

    TestClusterMember leader = awaitLeaderWithWritableDataset();
    checksum = overwriteFilesAndComputeChecksum(leader);
    runAndRecordDuration("changeS", () -> snapshotAndAwaitReplicas(leader));
    verifyReplicaChecksums(checksum);

    TestClusterMember formerLeader = awaitLeaderWithWritableDataset();
    TestClusterMember successor =
        cluster.members().stream().filter(m -> m != formerLeader).findFirst().orElseThrow();
    checksum = overwriteFilesAndComputeChecksum(formerLeader);
    runAndRecordDuration(
        "handoverS", () -> sendControlRequest(successor, newBecomeLeaderRequest()));
    verifyChecksum(awaitLeaderWithWritableDataset(), "live", checksum);
    awaitReplicasUpToDate();

    TestClusterMember victim = awaitLeaderWithWritableDataset();
    runAndRecordDuration(
        "failoverS",
        () -> {
          victim.kill();
          awaitLeaderWithWritableDataset();
        });
    verifyChecksum(awaitLeaderWithWritableDataset(), "live", checksum);

    checksum = overwriteFilesAndComputeChecksum(awaitLeaderWithWritableDataset());
    sendControlRequest(awaitLeaderWithWritableDataset(), newDatasetRequest("data-snapshot"));
    runAndRecordDuration(
        "rejoinS",
        () -> {
          victim.start();
          awaitReplicasUpToDate();
        });
    verifyReplicaChecksums(checksum);
  }

  private void measureInitialReplication(TestClusterMember leader) throws IOException {
    runAndRecordDuration(
        "startS", () -> sendControlRequest(leader, newDatasetRequest("data-start")));
    long term = highestRaftTerm();
    CpuTime before = readCpuTimeOfAllDaemons();
    runAndRecordDuration("firstCopyS", this::awaitReplicasUpToDate);
    CpuTime after = readCpuTimeOfAllDaemons();
    rounds.add("firstCopyDaemonCpuS", after.daemonSeconds() - before.daemonSeconds());
    rounds.add(
        "firstCopyBtrfsCpuS", after.exitedChildrenSeconds() - before.exitedChildrenSeconds());
    rounds.add("firstCopyElections", (double) (highestRaftTerm() - term));
  }

  private String overwriteFilesAndComputeChecksum(TestClusterMember leader) {
    writeFiles(leader, "d0", CHANGED_FILES);
    return computeDirectoryChecksum(leader, "live");
  }

  private void writeFiles(TestClusterMember member, String directory, int count) {
    runShell(
        datasetDiskOf(member),
        "mkdir -p live/%s; head -c %d /dev/urandom | split -d -a 4 -b %d - live/%1$s/"
            .formatted(directory, count * FILE_BYTES, FILE_BYTES));
  }

  private void snapshotAndAwaitReplicas(TestClusterMember leader) {
    sendControlRequest(leader, newDatasetRequest("data-snapshot"));
    awaitReplicasUpToDate();
  }

  private TestClusterMember awaitLeaderWithWritableDataset() {
    return cluster.await("the dataset is live on the leader", this::findServingLeader);
  }

  private Optional<TestClusterMember> findServingLeader() {
    return cluster.runningMembers().stream()
        .filter(
            member -> {
              JsonNode status = fetchStatus(member);
              JsonNode set = status.path("data").path(0);
              return status.path("state").asText().equals("INGESTING")
                  && set.path("live").asText().equals(member.name())
                  && set.path("serving").asBoolean();
            })
        .findFirst();
  }

  private void awaitReplicasUpToDate() {
    cluster.awaitThat(
        "both standbys have the newest generation",
        () ->
            findServingLeader()
                .map(leader -> fetchStatus(leader).path("data").path(0).path("copies"))
                .filter(copies -> copies.findValuesAsText("state").equals(List.of("same", "same")))
                .isPresent());
  }

  private void verifyReplicaChecksums(String expectedChecksum) {
    TestClusterMember leader = awaitLeaderWithWritableDataset();
    String generation = fetchStatus(leader).path("data").path(0).path("generation").asText();
    for (TestClusterMember member : cluster.members()) {
      if (member != leader) {
        verifyChecksum(member, "copies/" + SET + "@ssyncd-" + generation, expectedChecksum);
      }
    }
  }

  private void verifyChecksum(TestClusterMember member, String directory, String expected) {
    if (!computeDirectoryChecksum(member, directory).equals(expected)) {
      throw new IllegalStateException(
          directory + " on " + member.name() + " differs from the files that were written");
    }
  }

  /** Returns a checksum over the name, size and CRC of every file in the directory. */
  private String computeDirectoryChecksum(TestClusterMember member, String directory) {
    return runShell(
        datasetDiskOf(member),
        "cd " + directory + "; find . -type f -exec cksum {} + | sort | sha256sum");
  }

  private long highestRaftTerm() {
    return cluster.statuses().stream().mapToLong(s -> s.path("term").asLong()).max().orElseThrow();
  }

  private CpuTime readCpuTimeOfAllDaemons() throws IOException {
    long daemonTicks = 0;
    long children = 0;
    for (TestClusterMember member : cluster.members()) {
      String stat = Files.readString(Path.of("/proc/" + member.daemonProcess().pid() + "/stat"));
      // Split /proc/PID/stat after the command name. The CPU times utime, stime, cutime and cstime
      // are then at the indexes 11 to 14.
      String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1);
      daemonTicks += Long.parseLong(fields[11]) + Long.parseLong(fields[12]);
      children += Long.parseLong(fields[13]) + Long.parseLong(fields[14]);
    }
    return new CpuTime(daemonTicks / TICKS_PER_SECOND, children / TICKS_PER_SECOND);
  }

  private void runAndRecordDuration(String name, Runnable phase) {
    long start = System.nanoTime();
    phase.run();
    rounds.add(name, LatencyBenchmark.secondsSince(start));
  }

  private SimulatedDatasetHost datasetDiskOf(TestClusterMember member) {
    return disks.get(cluster.members().indexOf(member));
  }

  private static JsonNode fetchStatus(TestClusterMember member) {
    return member.status().orElse(MissingNode.getInstance());
  }

  private static ObjectNode newBecomeLeaderRequest() {
    return ControlSocketClient.newRequest("switch").put("to", "master");
  }

  private static ObjectNode newDatasetRequest(String commandName) {
    return ControlSocketClient.newRequest(commandName).put("set", SET);
  }

  private void sendControlRequest(TestClusterMember member, ObjectNode request) {
    try {
      ControlSocketClient.Reply reply =
          ControlSocketClient.send(member.controlSocket(), request, TIMEOUT);
      if (reply.exitCode() != 0) {
        throw new IllegalStateException(
            request + ": " + reply.error() + cluster.describeMemberStatusesAndLogTails());
      }
    } catch (IOException e) {
      throw new IllegalStateException(
          request + " got no response" + cluster.describeMemberStatusesAndLogTails(), e);
    }
  }

  private static String runShell(SimulatedDatasetHost host, String script) {
    List<String> command = new ArrayList<>(host.commandPrefixToEnterMountNamespace());
    command.addAll(List.of("sh", "-ec", "cd \"$0\"; " + script, host.mountPoint().toString()));
    return ExternalCommand.run(Path.of("."), command, TIMEOUT).assertSuccess().stdout();
  }
}
