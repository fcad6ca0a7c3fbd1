package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Measures the CPU cost of polling xt_recent. It compares a daemon that polls 100 full, idle tables
 * with a daemon without tables, and includes the kernel's time for formatting the tables. The first
 * minute is reported separately because of JIT compilation. The actual poll rate is also reported,
 * because expensive tables are polled less often than configured.
 *
 * <p>The main result, {@code percentOfACoreForPolling}, is the difference between the two daemons'
 * CPU use over 30 s.
 */
final class XtRecentPollingCpuBenchmark {
  private static final int TABLES = 100;
  private static final int[] STAMPS = {1, 8};
  private static final long WARM_UP_SECONDS = 60;
  private static final long SECONDS = 30;
  private static final String METRICS = "127.0.0.1:19595";
  private static final Pattern POLL_COUNT_METRIC =
      Pattern.compile("(?m)^ssyncd_recent_looks\\S* (\\S+)$");

  private final Path directory;
  private double pollsPerSecond;

  /** CPU usage as a fraction of one core, during the first minute and in steady state. */
  private record CpuUsage(double firstMinute, double steadyState) {}

  private XtRecentPollingCpuBenchmark(Path directory) {
    this.directory = directory;
  }

  static void run(Path directory, ObjectNode out) throws IOException, InterruptedException {
    new XtRecentPollingCpuBenchmark(directory).measurePollingOverhead(out);
  }

  private void measurePollingOverhead(ObjectNode out) throws IOException, InterruptedException {
    out.put("tables", TABLES).put("rowsEach", XtRecentTablesFixture.ROWS_PER_TABLE);
    CpuUsage without =
        measureCpuUsage(
            SystemBench.baseClusterSpec(directory.resolve("without")).setMemberNames("lb1"), 0);
    out.put("percentOfACoreWithoutTables", toRoundedPercent(without.steadyState));
    for (int stamps : STAMPS) {
      try (XtRecentTablesFixture tables = XtRecentTablesFixture.create(TABLES)) {
        tables.fillAllTablesWithEntries(stamps);
        CpuUsage with =
            measureCpuUsage(
                SystemBench.baseClusterSpec(directory.resolve("with-" + stamps))
                    .setMemberNames("lb1")
                    .enableXtRecentReplication()
                    .addConfigLine("recent.interval = 200 ms")
                    .addConfigLine("recent.proc-dir = \"" + tables.directory() + "\"")
                    .addConfigLine("metrics.listen = \"" + METRICS + "\""),
                TABLES * XtRecentTablesFixture.ROWS_PER_TABLE);
        out.putObject(stamps == 1 ? "oneStampEach" : stamps + "StampsEach")
            .put("percentOfACoreWithTables", toRoundedPercent(with.steadyState))
            .put(
                "percentOfACoreForPolling",
                toRoundedPercent(with.steadyState - without.steadyState))
            .put(
                "percentInTheFirstMinute", toRoundedPercent(with.firstMinute - without.firstMinute))
            .put("readsOfATablePerSecond", Math.round(pollsPerSecond / TABLES * 100) / 100.0);
      }
    }
  }

  private CpuUsage measureCpuUsage(ClusterSpec spec, int expectedEntryCount)
      throws IOException, InterruptedException {
    try (DaemonCluster cluster = spec.build()) {
      TestClusterMember member = cluster.start().awaitLeader();
      cluster.awaitThat(
          "all entries collected", () -> countRecentEntries(member) == expectedEntryCount);
      double first = measureCpuCoresUsed(member, WARM_UP_SECONDS);
      double before = expectedEntryCount == 0 ? 0 : fetchXtRecentPollCount();
      double steady = measureCpuCoresUsed(member, SECONDS);
      pollsPerSecond = expectedEntryCount == 0 ? 0 : (fetchXtRecentPollCount() - before) / SECONDS;
      return new CpuUsage(first, steady);
    }
  }

  private static double fetchXtRecentPollCount() throws IOException, InterruptedException {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create("http://" + METRICS + "/metrics")).build();
    String text = HttpClient.newHttpClient().send(request, BodyHandlers.ofString()).body();
    Matcher found = POLL_COUNT_METRIC.matcher(text);
    if (!found.find()) {
      throw new IOException("no ssyncd_recent_looks among the metrics of " + METRICS);
    }
    return Double.parseDouble(found.group(1));
  }

  private static double measureCpuCoresUsed(TestClusterMember member, long seconds)
      throws InterruptedException {
    Duration before = readDaemonCpuTime(member);
    long start = System.nanoTime();
    TimeUnit.SECONDS.sleep(seconds);
    Duration spent = readDaemonCpuTime(member).minus(before);
    return (double) spent.toNanos() / (System.nanoTime() - start);
  }

  private static int countRecentEntries(TestClusterMember member) {
    int held = 0;
    for (var count : member.status().orElseThrow().path("sessions").path("recent")) {
      held += count.asInt();
    }
    return held;
  }

  private static Duration readDaemonCpuTime(TestClusterMember member) {
    return ProcessHandle.of(member.daemonProcess().pid())
        .flatMap(process -> process.info().totalCpuDuration())
        .orElseThrow();
  }

  private static double toRoundedPercent(double fraction) {
    return Math.round(fraction * 1000) / 10.0;
  }
}
