package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Measures the CPU time that two balancers spend on a large nftables map: to read and replicate its
 * elements, to write them to the standby's kernel and verify them, and to poll the unchanged map.
 * For comparison, it also measures writing and listing the map with the {@code nft} tool. Requires
 * root.
 */
final class NftMapBenchmark {
  private static final int ELEMENTS = 100_000;
  private static final String MAP = "inet bench clients";
  private static final long WARM_UP_SECONDS = 60;
  private static final long SECONDS = 60;

  private final Path directory;
  private final ObjectNode out;

  private NftMapBenchmark(Path directory, ObjectNode out) {
    this.directory = directory;
    this.out = out;
  }

  static void run(Path directory, ObjectNode out) throws IOException, InterruptedException {
    new NftMapBenchmark(directory, out).measureCpuCostOfReplicatingMap();
  }

  private void measureCpuCostOfReplicatingMap() throws IOException, InterruptedException {
    Path rules =
        Files.writeString(
            directory.resolve("map.nft"),
            "table inet bench { map clients { type ipv4_addr : mark; flags dynamic, timeout;"
                + " timeout 1h; size 262144; }; }\n");
    Path elements =
        Files.writeString(
            directory.resolve("elements.nft"),
            IntStream.range(0, ELEMENTS)
                .mapToObj(i -> "10." + (i >> 16) + "." + (i >> 8 & 255) + "." + (i & 255))
                .collect(Collectors.joining(" : 0x200,\n", "add element " + MAP + " {\n", ""))
                .concat(" : 0x200 }\n"));
    try (BalancerNetwork network = BalancerNetwork.createWithBalancers(2);
        DaemonCluster cluster =
            SystemBench.baseClusterSpec(directory.resolve("maps"))
                .onHosts(network.hosts())
                .setMemberNames("lb1", "lb2")
                .addConfigLine("nft { enabled = true, maps = [\"" + MAP + "\"] }")
                .build()) {
      for (NetworkNamespace balancer : network.namespaces()) {
        balancer.run("nft", "-f", rules.toString());
      }
      TestClusterMember leader = cluster.start().awaitLeader();
      TestClusterMember follower = cluster.followers().get(0);
      out.put("elements", ELEMENTS);
      measureIdleCpu("idleWithoutElements", leader, follower);

      NetworkNamespace kernel = network.namespaceOf(leader);
      Duration[] before = {readDaemonCpuTime(leader), readDaemonCpuTime(follower)};
      long start = System.nanoTime();
      out.put("toolWritesS", measureCommandCpuSeconds(kernel, "nft -f " + elements));
      cluster.awaitRecordCount("nft", MAP, ELEMENTS);
      out.put("replicatedAfterS", toRoundedSeconds(System.nanoTime() - start));
      out.put("leaderCollectsS", cpuSecondsSince(before[0], leader));
      out.put("followerTakesS", cpuSecondsSince(before[1], follower));
      out.put(
          "toolListsS", measureCommandCpuSeconds(kernel, "nft list map " + MAP + " >/dev/null"));

      for (String which : new String[] {"writeS", "writeAgainS"}) {
        Duration write = readDaemonCpuTime(follower);
        follower.runCtl("write", "nft").assertSuccess();
        out.put(which, cpuSecondsSince(write, follower));
      }
      measureIdleCpu("idle", leader, follower);
      out.put("leaderResidentMb", leader.daemonProcess().residentKb() / 1024);
      out.put("followerResidentMb", follower.daemonProcess().residentKb() / 1024);
    }
  }

  private void measureIdleCpu(
      String resultName, TestClusterMember leader, TestClusterMember follower)
      throws InterruptedException {
    TimeUnit.SECONDS.sleep(WARM_UP_SECONDS);
    Duration[] before = {readDaemonCpuTime(leader), readDaemonCpuTime(follower)};
    TimeUnit.SECONDS.sleep(SECONDS);
    out.putObject(resultName)
        .put("leaderPercentOfACore", 100 * cpuSecondsSince(before[0], leader) / SECONDS)
        .put("followerPercentOfACore", 100 * cpuSecondsSince(before[1], follower) / SECONDS);
  }

  /** Runs a shell command and returns its user and system CPU time, in seconds. */
  private static double measureCommandCpuSeconds(NetworkNamespace namespace, String command)
      throws IOException, InterruptedException {
    String times =
        namespace.run("bash", "-c", "TIMEFORMAT='%U %S'; { time " + command + "; } 2>&1");
    String[] parts = times.strip().split(" ", -1);
    return toRoundedSeconds(
        Math.round(1e9 * (Double.parseDouble(parts[0]) + Double.parseDouble(parts[1]))));
  }

  private static double cpuSecondsSince(Duration cpuTimeAtStart, TestClusterMember member) {
    return toRoundedSeconds(readDaemonCpuTime(member).minus(cpuTimeAtStart).toNanos());
  }

  private static Duration readDaemonCpuTime(TestClusterMember member) {
    return ProcessHandle.of(member.daemonProcess().pid())
        .flatMap(process -> process.info().totalCpuDuration())
        .orElseThrow();
  }

  private static double toRoundedSeconds(long nanos) {
    return Math.round(nanos / 1e7) / 100.0;
  }
}
