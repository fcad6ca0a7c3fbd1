package io.ssyncd.system.soak;

import java.io.IOException;
import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/**
 * Keeps the latest observations of the members, the traffic and the host, so that a commit gap can
 * be attributed afterwards. It probes the host itself. Thread-safe.
 *
 * <p>Stolen CPU time points to the host, as does a late probe without a GC pause in this JVM. Time
 * spent waiting for a CPU does not, because the daemons may cause that load.
 */
final class SoakTimeline implements AutoCloseable {
  private static final int MAX_EVENTS = 2000;
  private static final long PROBE_MILLIS = 250;
  private static final int STEAL_COLUMN = 8;
  private static final int MILLIS_PER_TICK = 10;

  private record Event(long nanos, String text) {}

  private final Deque<Event> events = new ArrayDeque<>();
  private final ScheduledExecutorService probes = Executors.newScheduledThreadPool(2);

  /** The totals at the previous probe, in milliseconds. Confined to {@link #probeScheduler}. */
  private final Map<String, Long> totals = new HashMap<>();

  /** Starts the probes. The directory must be on the members' disk. */
  SoakTimeline(Path directory) {
    for (Runnable probe : List.<Runnable>of(this::probeScheduler, () -> probeDisk(directory))) {
      var unused = probes.scheduleWithFixedDelay(probe, 0, PROBE_MILLIS, TimeUnit.MILLISECONDS);
    }
  }

  synchronized void add(String text) {
    if (events.size() == MAX_EVENTS) {
      events.remove();
    }
    String line = "%1$tT.%1$tL %2$s".formatted(LocalTime.now(ZoneId.systemDefault()), text);
    events.add(new Event(System.nanoTime(), line));
  }

  /** Returns one line for each event after the given {@link System#nanoTime}. */
  synchronized String since(long nanos) {
    return events.stream()
        .filter(event -> event.nanos - nanos >= 0)
        .map(Event::text)
        .collect(Collectors.joining("\n"));
  }

  static long millisSince(long nanos) {
    return Duration.ofNanos(System.nanoTime() - nanos).toMillis();
  }

  private void probeScheduler() {
    try {
      Map<String, Long> now = new LinkedHashMap<>();
      now.put("elapsed", TimeUnit.NANOSECONDS.toMillis(System.nanoTime()));
      String[] cpu = Files.readAllLines(Path.of("/proc/stat")).get(0).split(" +", -1);
      now.put("stolen", Long.parseLong(cpu[STEAL_COLUMN]) * MILLIS_PER_TICK);
      now.put(
          "test's GC",
          ManagementFactory.getGarbageCollectorMXBeans().stream()
              .mapToLong(GarbageCollectorMXBean::getCollectionTime)
              .sum());
      for (String resource : List.of("cpu", "io", "memory")) {
        Path pressure = Path.of("/proc/pressure", resource);
        if (Files.exists(pressure)) {
          String micros = Files.readAllLines(pressure).get(0).replaceFirst(".*total=", "");
          now.put(resource + " wait", Long.parseLong(micros) / 1000);
        }
      }
      Map<String, Long> growth = new LinkedHashMap<>();
      now.forEach((name, total) -> growth.put(name, total - totals.getOrDefault(name, total)));
      totals.putAll(now);
      add("host: after a sleep of " + PROBE_MILLIS + " ms " + growth);
    } catch (IOException e) {
      add("host: cannot read the counters: " + e);
    }
  }

  private void probeDisk(Path directory) {
    long began = System.nanoTime();
    try {
      Files.write(
          directory.resolve("disk-probe"),
          new byte[1],
          StandardOpenOption.CREATE,
          StandardOpenOption.DSYNC);
      add("host: a flush took " + millisSince(began) + " ms");
    } catch (IOException e) {
      add("host: a flush failed: " + e);
    }
  }

  @Override
  public void close() {
    probes.shutdownNow();
  }
}
