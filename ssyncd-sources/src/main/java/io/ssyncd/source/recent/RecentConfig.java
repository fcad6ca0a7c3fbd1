package io.ssyncd.source.recent;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * Immutable settings that select xt_recent tables and control how they are read and written.
 *
 * @param procDir the directory of the table files
 * @param tables glob patterns of the tables to replicate; other tables are ignored
 * @param interval the time between scans of a small, unchanged table, from 10 ms to 1 min
 * @param policies the per-table policies; the first one whose glob matches applies
 * @param scratchTable a dedicated table from which jiffies are read if timer_list is unreadable; an
 *     iptables rule must use it, and it is never replicated
 * @param timerList the kernel's timer_list file, from which jiffies are read
 * @param moduleDir the directory with the module's version and parameters
 * @param conntrack whether conntrack events trigger early scans
 */
public record RecentConfig(
    Path procDir,
    List<String> tables,
    Duration interval,
    List<TablePolicy> policies,
    Optional<String> scratchTable,
    Path timerList,
    Path moduleDir,
    Conntrack conntrack) {
  private static final Duration MIN_INTERVAL = Duration.ofMillis(10);
  private static final Duration MAX_INTERVAL = Duration.ofMinutes(1);

  public RecentConfig {
    tables = List.copyOf(tables);
    policies = List.copyOf(policies);
    tables.forEach(RecentTableGlobs::compile);
    if (interval.compareTo(MIN_INTERVAL) < 0 || interval.compareTo(MAX_INTERVAL) > 0) {
      throw new IllegalArgumentException(
          "the interval between scans of the xt_recent tables must be between 10 ms and 1 min, not "
              + interval.toMillis()
              + " ms");
    }
  }

  /**
   * Returns settings that scan all of this host's tables every 200 ms, with no per-table policies.
   */
  public static RecentConfig defaults() {
    return new RecentConfig(
        Path.of("/proc/net/xt_recent"),
        List.of("*"),
        Duration.ofMillis(200),
        List.of(),
        Optional.empty(),
        Path.of("/proc/timer_list"),
        Path.of("/sys/module/xt_recent"),
        Conntrack.AUTO);
  }

  /** Returns a copy with the given directory of table files. */
  public RecentConfig withProcDir(Path dir) {
    return new RecentConfig(
        dir, tables, interval, policies, scratchTable, timerList, moduleDir, conntrack);
  }

  /** Returns a copy that selects the tables matching the given glob patterns. */
  public RecentConfig withTables(List<String> globs) {
    return new RecentConfig(
        procDir, globs, interval, policies, scratchTable, timerList, moduleDir, conntrack);
  }

  /** Returns a copy with the given scan interval. */
  public RecentConfig withInterval(Duration time) {
    return new RecentConfig(
        procDir, tables, time, policies, scratchTable, timerList, moduleDir, conntrack);
  }

  /**
   * Returns a copy with the given per-table policies.
   *
   * @param known the policies; the first one whose glob matches a table applies
   */
  public RecentConfig withPolicies(List<TablePolicy> known) {
    return new RecentConfig(
        procDir, tables, interval, known, scratchTable, timerList, moduleDir, conntrack);
  }

  /**
   * Returns a copy that uses the given xt_recent table as a fallback for reading the jiffies
   * counter.
   */
  public RecentConfig withScratchTable(String table) {
    return new RecentConfig(
        procDir, tables, interval, policies, Optional.of(table), timerList, moduleDir, conntrack);
  }

  /** Returns a copy with the given path in place of {@code /proc/timer_list}. */
  public RecentConfig withTimerList(Path file) {
    return new RecentConfig(
        procDir, tables, interval, policies, scratchTable, file, moduleDir, conntrack);
  }

  /** Returns a copy with the given path in place of {@code /sys/module/xt_recent}. */
  public RecentConfig withModuleDir(Path dir) {
    return new RecentConfig(
        procDir, tables, interval, policies, scratchTable, timerList, dir, conntrack);
  }

  /**
   * Returns a copy with the given conntrack settings, which control whether new flows trigger early
   * table scans.
   */
  public RecentConfig withConntrack(Conntrack events) {
    return new RecentConfig(
        procDir, tables, interval, policies, scratchTable, timerList, moduleDir, events);
  }

  /** Returns the first policy whose glob matches the table, or {@link TablePolicy#NONE}. */
  public TablePolicy policy(String table) {
    return policies.stream()
        .filter(policy -> new RecentTableGlobs(List.of(policy.tables())).matches(table))
        .findFirst()
        .orElse(TablePolicy.NONE);
  }
}
