package io.ssyncd.bench;

import io.ssyncd.bench.ProcessCounters.Usage;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.ToDoubleFunction;

/**
 * Measures what a cluster uses from the window's creation until {@link #finish}. It records these
 * fields for the {@code leader}, and as the mean of both followers for the {@code follower}:
 *
 * <ul>
 *   <li>{@code CpuPercent}: the CPU time, in percent of one core.
 *   <li>{@code WakeUpsPerSecond}: the voluntary context switches of all threads.
 *   <li>{@code DiskMbPerDay}: the disk writes (see {@link ProcessCounters}), extrapolated to a day.
 *   <li>{@code ResidentMib}: the resident memory at the window's end.
 *   <li>{@code PrivateMib}: the anonymous part of it. The rest is page cache that the process maps.
 *   <li>{@code HaproxyCpuPercent}: the CPU time of the member's HAProxy, if it has one.
 * </ul>
 *
 * <p>{@code rigCpuPercent} is the CPU time of the benchmark's own process and the simulated Pounds.
 */
final class UsageWindow {
  private static final double MB_PER_DAY_AT_ONE_BYTE_PER_SECOND = 86_400 / 1e6;

  private final List<ProcessCounters> members = new ArrayList<>();
  private final List<ProcessCounters> proxies = new ArrayList<>();
  private final List<ProcessCounters> rig = new ArrayList<>();

  UsageWindow(MeasuredCluster cluster) throws IOException {
    for (long pid : cluster.memberPids()) {
      members.add(ProcessCounters.read(pid));
    }
    for (long pid : cluster.haproxyPids()) {
      proxies.add(ProcessCounters.read(pid));
    }
    for (long pid : cluster.simulatorPids()) {
      rig.add(ProcessCounters.read(pid));
    }
    rig.add(ProcessCounters.read(ProcessHandle.current().pid()));
  }

  /**
   * Adds the results as {@code PREFIX.FIELD}.
   *
   * @return the rig's fraction of the CPU time that the rig and the members used together
   */
  double finish(String prefix, BenchmarkResults results) throws IOException {
    double rigCpu = usageOf(rig).stream().mapToDouble(Usage::cpuPercent).sum();
    List<Usage> used = usageOf(members);
    addMeans(prefix + ".leader", used.subList(0, 1), results);
    addMeans(prefix + ".follower", used.subList(1, used.size()), results);
    if (!proxies.isEmpty()) {
      List<Usage> all = usageOf(proxies);
      results.add(prefix + ".leaderHaproxyCpuPercent", all.get(0).cpuPercent());
      results.add(
          prefix + ".followerHaproxyCpuPercent",
          mean(all.subList(1, all.size()), Usage::cpuPercent));
    }
    results.add(prefix + ".rigCpuPercent", rigCpu);
    return rigCpu / (rigCpu + used.stream().mapToDouble(Usage::cpuPercent).sum());
  }

  private static List<Usage> usageOf(List<ProcessCounters> processes) throws IOException {
    List<Usage> used = new ArrayList<>();
    for (ProcessCounters process : processes) {
      used.add(process.usageUntilNow());
    }
    return used;
  }

  private static void addMeans(String prefix, List<Usage> used, BenchmarkResults results) {
    results.add(prefix + "CpuPercent", mean(used, Usage::cpuPercent));
    results.add(prefix + "WakeUpsPerSecond", mean(used, Usage::wakeUpsPerSecond));
    results.add(
        prefix + "DiskMbPerDay",
        mean(used, Usage::writtenBytesPerSecond) * MB_PER_DAY_AT_ONE_BYTE_PER_SECOND);
    results.add(prefix + "ResidentMib", mean(used, Usage::residentMib));
    results.add(prefix + "PrivateMib", mean(used, Usage::privateMib));
  }

  private static double mean(List<Usage> used, ToDoubleFunction<Usage> field) {
    return used.stream().mapToDouble(field).average().orElseThrow();
  }
}
