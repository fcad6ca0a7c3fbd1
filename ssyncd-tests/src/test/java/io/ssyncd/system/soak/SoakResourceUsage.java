package io.ssyncd.system.soak;

import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalDouble;
import java.util.function.ToDoubleFunction;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records each daemon's memory, thread, file descriptor and disk usage once a minute, and detects
 * growth.
 *
 * <p>Thread-safe. Samples are taken outside the fault injection thread because jcmd is slow.
 */
final class SoakResourceUsage {
  private static final Logger log = LoggerFactory.getLogger(SoakResourceUsage.class);
  private static final Pattern HEAP_USED = Pattern.compile("used (\\d+)K");

  /** The minimum number of samples in a third of the run that is needed to judge growth. */
  private static final int MIN_SAMPLES = 3;

  private static final double TOLERANCE = 1.2;

  /**
   * The resource usage of one member at one time.
   *
   * @param seconds the time since the soak test started
   * @param pid the daemon's process ID
   * @param leads whether the member is the leader, on which no GC is forced because the pause could
   *     cause an election
   * @param sessions the number of replicated sessions
   * @param heapMb the used heap, measured right after a full GC except on the leader
   * @param residentMb the resident set size (VmRSS)
   * @param threads the number of threads
   * @param files the number of open file descriptors
   * @param diskMb the size of the data directory
   */
  record Sample(
      long seconds,
      String member,
      long pid,
      boolean leads,
      int sessions,
      double heapMb,
      double residentMb,
      int threads,
      int files,
      double diskMb) {
    @Override
    public String toString() {
      return "%5d  %-4s %7d  %-8s %8d  %7.1f  %8.1f  %7d  %5d  %7.1f"
          .formatted(
              seconds,
              member,
              pid,
              leads ? "leader" : "follower",
              sessions,
              heapMb,
              residentMb,
              threads,
              files,
              diskMb);
    }
  }

  private final List<Sample> samples = new ArrayList<>();

  /**
   * Records the resource usage of a daemon. Records nothing if the process exits during the
   * measurement.
   */
  void sample(TestClusterMember member, long pid, long seconds, boolean leads, int sessions) {
    try {
      if (!leads) {
        // A histogram forces a full collection, whereas GC.run only starts a marking cycle.
        ExternalCommand.run(List.of("jcmd", Long.toString(pid), "GC.class_histogram"))
            .assertSuccess();
      }
      Path proc = Path.of("/proc/" + pid);
      Sample sample =
          new Sample(
              seconds,
              member.name(),
              pid,
              leads,
              sessions,
              heapMb(pid),
              readProcStatusField(proc, "VmRSS:") / 1024.0,
              (int) readProcStatusField(proc, "Threads:"),
              countEntries(proc.resolve("fd")),
              sizeMb(member.dataDirectory()));
      log.info("{}", sample);
      synchronized (this) {
        samples.add(sample);
      }
    } catch (IOException | UncheckedIOException | AssertionError ended) {
      log.info("no sample of {}: {}", member.name(), ended.toString());
    }
  }

  private static double heapMb(long pid) {
    String info =
        ExternalCommand.run(List.of("jcmd", Long.toString(pid), "GC.heap_info"))
            .assertSuccess()
            .stdout();
    Matcher used = HEAP_USED.matcher(info);
    if (!used.find()) {
      throw new AssertionError("no heap in " + info);
    }
    return Long.parseLong(used.group(1)) / 1024.0;
  }

  private static long readProcStatusField(Path proc, String field) throws IOException {
    for (String line : Files.readAllLines(proc.resolve("status"))) {
      if (line.startsWith(field)) {
        return Long.parseLong(line.replaceAll("[^0-9]", ""));
      }
    }
    throw new IOException(proc + "/status has no " + field);
  }

  private static int countEntries(Path directory) throws IOException {
    try (Stream<Path> all = Files.list(directory)) {
      return (int) all.count();
    }
  }

  /**
   * Returns the size of a directory tree in MiB. Files that are deleted during the walk count as
   * zero.
   */
  private static double sizeMb(Path directory) throws IOException {
    try (Stream<Path> all = Files.walk(directory)) {
      return all.mapToLong(file -> file.toFile().length()).sum() / 1024.0 / 1024;
    }
  }

  /** Returns all samples formatted as a text table. */
  synchronized String formatTable() {
    StringBuilder table =
        new StringBuilder(
            "    s  who      pid  role     sessions  heap MB  resid MB  threads  files  disk MB\n");
    samples.forEach(sample -> table.append(sample).append('\n'));
    return table.toString();
  }

  /**
   * Returns a description of each resource whose usage grew on the member. Usage has grown if its
   * mean in the last third of the run exceeds the mean in the second third by both 20 % and a fixed
   * margin. The first third is warm-up.
   *
   * @param seconds the duration of the run
   */
  synchronized List<String> findGrowingResources(String member, long seconds) {
    List<String> grown = new ArrayList<>();
    checkGrowth(grown, member + " heap MB", samplesOf(member, true), Sample::heapMb, 20, seconds);
    checkGrowth(
        grown, member + " resident MB", samplesOf(member, false), Sample::residentMb, 40, seconds);
    checkGrowth(grown, member + " threads", samplesOf(member, false), Sample::threads, 5, seconds);
    checkGrowth(grown, member + " files", samplesOf(member, false), Sample::files, 8, seconds);
    checkGrowth(grown, member + " disk MB", samplesOf(member, false), Sample::diskMb, 64, seconds);
    return grown;
  }

  private List<Sample> samplesOf(String member, boolean collected) {
    return samples.stream()
        .filter(sample -> sample.member.equals(member) && !(collected && sample.leads))
        .toList();
  }

  private static void checkGrowth(
      List<String> grown,
      String what,
      List<Sample> of,
      ToDoubleFunction<Sample> metric,
      double slack,
      long seconds) {
    OptionalDouble before = mean(of, metric, seconds / 3, seconds * 2 / 3);
    OptionalDouble after = mean(of, metric, seconds * 2 / 3, Long.MAX_VALUE);
    if (before.isEmpty() || after.isEmpty()) {
      log.info("{}: too few samples to judge", what);
      return;
    }
    double allowed = Math.max(before.getAsDouble() * TOLERANCE, before.getAsDouble() + slack);
    String summary =
        "%s: %.1f, then %.1f".formatted(what, before.getAsDouble(), after.getAsDouble());
    log.info("{}", summary);
    if (after.getAsDouble() > allowed) {
      grown.add(summary);
    }
  }

  private static OptionalDouble mean(
      List<Sample> of, ToDoubleFunction<Sample> metric, long from, long until) {
    List<Sample> then = of.stream().filter(s -> s.seconds >= from && s.seconds < until).toList();
    return then.size() < MIN_SAMPLES
        ? OptionalDouble.empty()
        : then.stream().mapToDouble(metric).average();
  }
}
