package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.reconcile.ClearedEntries;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs what became of the entries that HAProxy has lost, at most once a minute for each table and
 * outcome. Keys can be secret, so it only counts them. Thread-safe.
 */
final class LossLog {
  private static final long INTERVAL_MS = 60_000;
  private static final Logger log = LoggerFactory.getLogger(LossLog.class);

  enum Outcome {
    DELETED(""),
    NEARLY_FULL("the table was nearly full and may have evicted them"),
    SIZE_UNKNOWN("it cannot rule out an eviction without a working admin socket"),
    NEW_PROCESS("HAProxy or the daemon has just started or reloaded"),
    IN_USE("another balancer still has them"),
    UNCONFIRMED(
        "not every balancer confirmed the same loss within "
            + ClearedEntries.WINDOW_MS / 1000
            + " s");

    private final String reasonToRestore;

    Outcome(String reasonToRestore) {
      this.reasonToRestore = reasonToRestore;
    }
  }

  private record Subject(Scope table, Outcome outcome) {}

  // An enum's hash code differs between JVMs, but a simulation's seed must repeat the log's order.
  private final Map<Subject, Long> counts = new LinkedHashMap<>();
  private final Map<Subject, Long> loggedMs = new HashMap<>();

  synchronized void count(OpaqueKey key, Outcome outcome) {
    counts.merge(new Subject(key.scope(), outcome), 1L, Long::sum);
  }

  synchronized void flush(long nowMs) {
    loggedMs.values().removeIf(timeMs -> nowMs - timeMs >= INTERVAL_MS);
    for (Subject subject : List.copyOf(counts.keySet())) {
      if (loggedMs.putIfAbsent(subject, nowMs) != null) {
        continue;
      }
      long count = Objects.requireNonNull(counts.remove(subject));
      String entries = count + (count == 1 ? " entry" : " entries");
      if (subject.outcome() == Outcome.DELETED) {
        log.info(
            "The cluster has deleted {} that \"clear table\" removed from stick table {}.",
            entries,
            subject.table().name());
      } else {
        log.info(
            "Stick table {} lacked {}. ssyncd restores missing entries, because {}. To delete an"
                + " entry, use ssyncdctl unban.",
            subject.table().name(),
            entries,
            subject.outcome().reasonToRestore);
      }
    }
  }
}
