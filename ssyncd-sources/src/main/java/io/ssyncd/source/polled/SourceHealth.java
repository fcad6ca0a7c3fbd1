package io.ssyncd.source.polled;

import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.KernelWarning;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;

/** Holds the warnings and counters of a polling source, for status output. Thread-safe. */
public final class SourceHealth {
  /** The maximum number of tables that are listed individually for one warning code. */
  static final int MAX_WARNINGS_PER_CODE = 5;

  private static final Duration DEFAULT_SLOW_INTERVAL = Duration.ofSeconds(5);

  private final long slowNanos;

  private final SortedMap<String, SortedMap<String, String>> warnings = new TreeMap<>();
  private final AtomicLong events = new AtomicLong();
  private final AtomicLong scans = new AtomicLong();
  private volatile boolean connected;

  /** Creates an instance that warns about tables with a scan interval above 5 s. */
  public SourceHealth() {
    this(DEFAULT_SLOW_INTERVAL);
  }

  /**
   * Creates an instance that initially has no warnings.
   *
   * @param slow the scan interval above which a table gets a slow-scan warning
   */
  public SourceHealth(Duration slow) {
    this.slowNanos = slow.toNanos();
  }

  /** Counts one detected change. */
  public void event() {
    events.incrementAndGet();
  }

  /** Returns the number of changes detected since this process started. */
  public long events() {
    return events.get();
  }

  /** Counts one completed scan of a table. */
  public void look() {
    scans.incrementAndGet();
  }

  /** Returns the number of scans since this process started. */
  public long looks() {
    return scans.get();
  }

  /** Records whether the kernel tables are currently readable. */
  public void connected(boolean now) {
    connected = now;
  }

  /** Returns whether the kernel tables were readable at the last attempt. */
  public boolean connected() {
    return connected;
  }

  /**
   * Raises or updates a warning.
   *
   * @param subject the table's name, or "" if the warning concerns all tables
   * @return whether the warning is new
   */
  public synchronized boolean warn(String code, String subject, String text) {
    return textsBySubject(code).put(subject, text) == null;
  }

  private SortedMap<String, String> textsBySubject(String code) {
    return warnings.computeIfAbsent(code, unused -> new TreeMap<>());
  }

  /**
   * Reports the length of the pause between two scans of a table. Raises a warning if the pause is
   * too long, and clears the warning otherwise.
   *
   * @param nanos the table's current scan interval, in nanoseconds
   */
  public void pause(String table, long nanos) {
    if (nanos <= slowNanos) {
      clear(KernelWarning.TABLE_SLOW.code(), table);
      return;
    }
    long ms = nanos / 1_000_000;
    String text =
        "The table or map "
            + table
            + " is so large that ssyncd scans it only every "
            + ms
            + " ms. Replication of its changes may be delayed by up to that interval.";
    boolean unused = warn(KernelWarning.TABLE_SLOW.code(), table, text);
  }

  /** Clears the warning with the given code and subject. */
  public synchronized void clear(String code, String subject) {
    textsBySubject(code).remove(subject);
  }

  /**
   * Clears the warnings with the given code, except those about the tables or maps named in {@code
   * subjects}.
   */
  public synchronized void retain(String code, Set<String> subjects) {
    textsBySubject(code).keySet().retainAll(subjects);
  }

  /** Clears all warnings with the given code. */
  public synchronized void clear(String code) {
    warnings.remove(code);
  }

  /**
   * Returns the active warnings. For each warning code, at most {@value #MAX_WARNINGS_PER_CODE}
   * tables or maps get their own warning. One further warning gives the number of remaining ones.
   */
  public synchronized List<Warning> warnings() {
    List<Warning> now = new ArrayList<>();
    warnings.forEach(
        (code, bySubject) -> {
          bySubject.values().stream()
              .limit(MAX_WARNINGS_PER_CODE)
              .forEach(t -> now.add(new Warning(code, t)));
          if (bySubject.size() > MAX_WARNINGS_PER_CODE) {
            now.add(
                new Warning(
                    code,
                    "The same warning applies to "
                        + (bySubject.size() - MAX_WARNINGS_PER_CODE)
                        + " more tables or maps."));
          }
        });
    return now;
  }
}
