package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSetRefusedException;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.SortedMap;
import java.util.TreeMap;

/** The file set metrics, counted since the daemon started. Thread-safe. */
final class FileSetCounters {
  private static final List<String> NAMES =
      List.of("published", "publish_ms", "aside", "fetched_bytes", "scans", "scan_ms");

  private final SortedMap<String, Long> counts = new TreeMap<>();

  /** Initializes every counter to zero, so that monitoring can compute rates from the start. */
  FileSetCounters() {
    for (String name : NAMES) {
      counts.put(name, 0L);
    }
    for (FileSetRefusedException.RefusalReason reason :
        FileSetRefusedException.RefusalReason.values()) {
      counts.put(refusalCounterName(reason), 0L);
    }
  }

  private static String refusalCounterName(FileSetRefusedException.RefusalReason reason) {
    return "refused_" + reason.name().toLowerCase(Locale.ROOT);
  }

  synchronized void add(String counterName, long delta) {
    counts.merge(counterName, delta, Long::sum);
  }

  void countRefusal(FileSetRefusedException.RefusalReason reason) {
    add(refusalCounterName(reason), 1);
  }

  synchronized SortedMap<String, Long> snapshot() {
    return Collections.unmodifiableSortedMap(new TreeMap<>(counts));
  }
}
