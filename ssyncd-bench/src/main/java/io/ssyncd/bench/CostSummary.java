package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.List;
import java.util.function.ToDoubleFunction;

/**
 * The headline figures of the {@link CostBenchmark} for each ssyncd cluster. A field that ends in
 * {@code ToEtcd} is divided by the same figure of etcd's member in the same role. A field that ends
 * in {@code ToSmallest} is divided by that of the ssyncd cluster with the fewest sessions. The
 * object {@code toBaseline} holds the ratios to an earlier release. A figure that was not measured
 * is omitted.
 *
 * @param statistic returns the median or the mean of the named measurement, or NaN
 */
record CostSummary(ToDoubleFunction<String> statistic) {
  /** Ends the name of the earlier release's cluster. */
  static final String BASELINE = "Baseline";

  /** Writes one object per cluster. The first cluster must be the smallest. */
  void write(List<String> clusters, ObjectNode out) {
    String smallest = clusters.get(0);
    for (String cluster : clusters) {
      ObjectNode to = out.putObject(cluster);
      put(to, "busyLeaderCpuToEtcd", ratio(cluster, "etcd", "busy.leaderCpuPercent"));
      put(to, "busyFollowerCpuToEtcd", ratio(cluster, "etcd", "busy.followerCpuPercent"));
      put(to, "lossWindowP50Ms", value(cluster, "loss.p50Ms"));
      put(to, "lossWindowP99Ms", value(cluster, "loss.p99Ms"));
      put(to, "idleLeaderCpuToEtcd", ratio(cluster, "etcd", "idle.leaderCpuPercent"));
      put(to, "idleFollowerCpuToEtcd", ratio(cluster, "etcd", "idle.followerCpuPercent"));
      put(to, "idleLeaderDiskMbPerDay", value(cluster, "idle.leaderDiskMbPerDay"));
      put(to, "idleFollowerDiskMbPerDay", value(cluster, "idle.followerDiskMbPerDay"));
      if (!cluster.equals(smallest)) {
        put(to, "slowLeaderCpuToSmallest", ratio(cluster, smallest, "slow.leaderCpuPercent"));
      }
      writeRatiosToBaseline(cluster, to);
    }
  }

  private void writeRatiosToBaseline(String cluster, ObjectNode to) {
    ObjectNode ratios = to.objectNode();
    for (String phase : List.of("idle", "slow", "busy")) {
      for (String role : List.of("leader", "follower")) {
        for (String figure : List.of("CpuPercent", "WakeUpsPerSecond", "DiskMbPerDay")) {
          String field = phase + "." + role + figure;
          put(ratios, field, ratio(cluster, cluster + BASELINE, field));
        }
      }
    }
    for (String field : List.of("loss.p50Ms", "loss.p99Ms")) {
      put(ratios, field, ratio(cluster, cluster + BASELINE, field));
    }
    if (!ratios.isEmpty()) {
      to.set("toBaseline", ratios);
    }
  }

  private double value(String cluster, String field) {
    return statistic.applyAsDouble(cluster + "." + field);
  }

  private double ratio(String cluster, String reference, String field) {
    return value(cluster, field) / value(reference, field);
  }

  private static void put(ObjectNode to, String name, double value) {
    if (Double.isFinite(value)) {
      to.put(name, BenchmarkResults.roundForReport(value));
    }
  }
}
