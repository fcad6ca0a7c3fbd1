package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.recent.Conntrack;
import io.ssyncd.source.recent.KernelTables;
import io.ssyncd.source.recent.RecentConfig;
import io.ssyncd.source.recent.RecentSource;
import io.ssyncd.testkit.ClientNetwork;
import io.ssyncd.testkit.InMemoryReplicatedState;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;

/**
 * Measures the time from a new client's first packet, sent between two network namespaces, until
 * ssyncd has detected the client's xt_recent entry. The poll interval is one second. The benchmark
 * runs once with conntrack events and once with polling alone.
 */
final class XtRecentDetectionLatencyBenchmark {
  private static final int CLIENTS = 60;
  private static final Duration INTERVAL = Duration.ofSeconds(1);
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  private XtRecentDetectionLatencyBenchmark() {}

  static void run(Path directory, ObjectNode out) throws IOException, InterruptedException {
    out.put("clients", CLIENTS).put("intervalMs", INTERVAL.toMillis());
    run(directory, true, out.putObject("withConntrackMs"));
    run(directory, false, out.putObject("byPollingMs"));
  }

  private static void run(Path directory, boolean useConntrackEvents, ObjectNode out)
      throws IOException, InterruptedException {
    InMemoryReplicatedState intake = new InMemoryReplicatedState();
    try (ClientNetwork network = ClientNetwork.createWithClients(CLIENTS + 1)) {
      network.balancerNamespace().createRecentTable("T", false);
      RecentSource source =
          new RecentSource(
              new KernelTables(
                  RecentConfig.defaults()
                      .withProcDir(network.balancerNamespace().recentTablesDirectory())
                      .withInterval(INTERVAL)
                      .withConntrack(
                          useConntrackEvents
                              ? Conntrack.by(network.writeConntrackWrapperScript(directory))
                              : Conntrack.OFF)));
      source.start(intake);
      try {
        // Before measuring, give ARP time to resolve addresses. ssyncd also needs time to subscribe
        // to conntrack events and to calibrate its view of the kernel clock.
        TimeUnit.SECONDS.sleep(3);
        long unused = measureDetectionLatencyNanos(network, intake, CLIENTS + 1);
        SplittableRandom random = new SplittableRandom(1);
        long[] nanos = new long[CLIENTS];
        long[] after = new long[CLIENTS];
        for (int i = 0; i < CLIENTS; i++) {
          TimeUnit.MILLISECONDS.sleep(random.nextInt(200, 1200));
          long wall = System.currentTimeMillis();
          nanos[i] = measureDetectionLatencyNanos(network, intake, i + 1);
          // Compute how long the client's packet took to reach the xt_recent table, accurate to one
          // kernel tick. ssyncd cannot influence this time, so the result "sinceRow" excludes it.
          // The result "sincePacket" includes it.
          long transitMs = kernelLastSeenMs(intake, i + 1) - wall;
          after[i] = Math.max(0, nanos[i] - TimeUnit.MILLISECONDS.toNanos(Math.max(0, transitMs)));
        }
        writePercentiles(out.putObject("sincePacket"), new LatencySamples(nanos));
        writePercentiles(out.putObject("sinceRow"), new LatencySamples(after));
      } finally {
        source.stop();
      }
    }
  }

  private static void writePercentiles(ObjectNode out, LatencySamples samples) {
    out.put("p50", samples.percentileMs(50))
        .put("p99", samples.percentileMs(99))
        .put("most", samples.percentileMs(100));
  }

  /**
   * Returns the last-seen time of the client's xt_recent entry, in milliseconds since the Unix
   * epoch.
   */
  private static long kernelLastSeenMs(InMemoryReplicatedState intake, int clientIndex)
      throws IOException {
    SessionRecord held = intake.table().get(recentKeyOfClient(clientIndex));
    return held instanceof RecentEntry entry ? entry.lastSeenMs() : 0;
  }

  private static RecentKey recentKeyOfClient(int client) throws IOException {
    byte[] address = InetAddress.getByName(ClientNetwork.clientAddress(client)).getAddress();
    return new RecentKey("T", Bytes.of(address));
  }

  private static long measureDetectionLatencyNanos(
      ClientNetwork network, InMemoryReplicatedState intake, int clientIndex)
      throws IOException, InterruptedException {
    RecentKey key = recentKeyOfClient(clientIndex);
    long start = System.nanoTime();
    network.sendPacket(clientIndex);
    while (intake.table().get(key) == null) {
      if (System.nanoTime() - start > TIMEOUT.toNanos()) {
        throw new IllegalStateException("client " + clientIndex + " was not seen");
      }
      TimeUnit.MICROSECONDS.sleep(200);
    }
    return System.nanoTime() - start;
  }
}
