package io.ssyncd.source.polled;

import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningCatalogue;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;

/** What an operator may see of a source: warnings by table, and counts. Thread-safe. */
public final class SourceHealth {
  /** How many tables of one kind of trouble are named. */
  static final int NAMED = 5;

  private static final Duration SLOW = Duration.ofSeconds(5);

  private final long slowNanos;

  private final SortedMap<String, SortedMap<String, String>> warnings = new TreeMap<>();
  private final AtomicLong events = new AtomicLong();
  private final AtomicLong looks = new AtomicLong();
  private volatile boolean connected;

  /** Of a source whose tables are to be read every 5 s at least. */
  public SourceHealth() {
    this(SLOW);
  }

  /**
   * Nothing is wrong yet.
   *
   * @param slow a table that is read less often is warned of
   */
  public SourceHealth(Duration slow) {
    this.slowNanos = slow.toNanos();
  }

  /** A change was seen. */
  public void event() {
    events.incrementAndGet();
  }

  /** How many changes were seen, since the start of this process. */
  public long events() {
    return events.get();
  }

  /** A table was read. */
  public void look() {
    looks.incrementAndGet();
  }

  /** How often a table was read, since the start of this process. */
  public long looks() {
    return looks.get();
  }

  /** Whether the tables are in reach. */
  public void connected(boolean now) {
    connected = now;
  }

  /** Whether the tables were in reach when that was looked at last. */
  public boolean connected() {
    return connected;
  }

  /**
   * Raises a warning.
   *
   * @param subject the table, or "" if it is about all
   * @return whether it was not there before
   */
  public synchronized boolean warn(String code, String subject, String text) {
    return warnings.computeIfAbsent(code, c -> new TreeMap<>()).put(subject, text) == null;
  }

  /** A table is read again after so long. */
  public void pause(String table, long nanos) {
    if (nanos <= slowNanos) {
      clear(WarningCatalogue.TABLE_SLOW.code(), table);
      return;
    }
    long ms = nanos / 1_000_000;
    String text =
        "The table or map "
            + table
            + " is so large that ssyncd scans it only every "
            + ms
            + " ms. Replication of its changes may be delayed by up to that interval.";
    boolean unused = warn(WarningCatalogue.TABLE_SLOW.code(), table, text);
  }

  /** Takes a warning back. */
  public synchronized void clear(String code, String subject) {
    SortedMap<String, String> bySubject = warnings.get(code);
    if (bySubject != null) {
      bySubject.remove(subject);
      if (bySubject.isEmpty()) {
        warnings.remove(code);
      }
    }
  }

  /** Takes a kind's warnings back, but for those on these subjects. */
  public synchronized void retain(String code, Set<String> subjects) {
    SortedMap<String, String> bySubject = warnings.get(code);
    if (bySubject != null) {
      bySubject.keySet().retainAll(subjects);
      if (bySubject.isEmpty()) {
        warnings.remove(code);
      }
    }
  }

  /** Takes all warnings of a kind back. */
  public synchronized void clear(String code) {
    warnings.remove(code);
  }

  /** What is wrong now; of each kind at most {@value #NAMED} tables, and how many more. */
  public synchronized List<Warning> warnings() {
    List<Warning> now = new ArrayList<>();
    warnings.forEach(
        (code, bySubject) -> {
          bySubject.values().stream().limit(NAMED).forEach(t -> now.add(new Warning(code, t)));
          if (bySubject.size() > NAMED) {
            now.add(
                new Warning(
                    code,
                    "The same warning applies to "
                        + (bySubject.size() - NAMED)
                        + " more tables or maps."));
          }
        });
    return now;
  }
}
