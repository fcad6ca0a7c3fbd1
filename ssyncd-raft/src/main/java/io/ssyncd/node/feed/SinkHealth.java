package io.ssyncd.node.feed;

import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.Reason;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.Subjects;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Scope;
import io.ssyncd.table.TableView;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** How a feed's sink stands, by what was written there. Thread-safe. */
public final class SinkHealth {
  /** So often all records are looked at for what the last write lacked. */
  private static final Duration REVIEW = Duration.ofSeconds(10);

  private static final Logger log = LoggerFactory.getLogger(SinkHealth.class);

  private final Feed feed;
  private SinkState state = SinkState.IDLE;

  /** When it came to stand so. */
  private Instant since = Instant.now();

  /** When the last write came to its end, and its reports. */
  private @Nullable Instant lastWrite;

  private List<ScopeReport> reports = List.of();

  /** Why the last one did not come to its end; null if one did since. */
  private @Nullable String why;

  /** The reasons of the last logged refusal; empty once it has cleared. */
  private Set<String> loggedReasons = Set.of();

  private long writes;
  private long failures;

  /** The write of a promotion that is to say how the sink stands: others do not, meanwhile. */
  private @Nullable Object promotion;

  private long reviewedNanos = System.nanoTime() - REVIEW.toNanos();

  SinkHealth(Feed feed) {
    this.feed = feed;
  }

  private void become(SinkState next) {
    if (next == SinkState.VERIFIED) {
      loggedReasons = Set.of();
    }
    if (next != state) {
      state = next;
      since = Instant.now();
    }
  }

  private void become(SinkState next, @Nullable Object by) {
    if (promotion == null || promotion == by) {
      promotion = null;
      become(next);
    }
  }

  synchronized void writing(Object by) {
    promotion = by;
    become(SinkState.WRITING);
  }

  /** The promotion is over: the write that is under way for it, if any, is called off. */
  synchronized void calledOff() {
    promotion = null;
    forget(SinkState.WRITING);
  }

  /**
   * A write came to its end.
   *
   * @param whole whether it was of all that the feed has; else only some tables were written, and
   *     how the others stand was said by the last write of all
   */
  synchronized void written(Object by, List<ScopeReport> now, boolean whole) {
    if (!whole && state != SinkState.PARTIAL && state != SinkState.VERIFIED) {
      return;
    }
    reports = whole ? now : merged(now);
    lastWrite = Instant.now();
    why = null;
    writes++;
    boolean complete = reports.stream().allMatch(ScopeReport::complete);
    become(complete ? SinkState.VERIFIED : SinkState.PARTIAL, by);
    logRefusals();
  }

  /** Warns once for each set of reasons, because a standby repeats its writes continuously. */
  private void logRefusals() {
    Set<String> reasons = new TreeSet<>();
    for (ScopeReport report : reports) {
      report
          .reasons()
          .forEach(
              (reason, count) -> {
                if (count > 0 && reason != Reason.EXPIRED) {
                  reasons.add(reason.word());
                }
              });
      if (report.mismatched() > 0) {
        reasons.add("mismatched");
      }
    }
    if (!reasons.isEmpty() && !reasons.equals(loggedReasons)) {
      long count = countNotRestored();
      log.warn(
          "{}: {} {} could not be restored on this host ({}), so clients may reach other backends."
              + " Run ssyncdctl write all --dry-run for details.",
          Subjects.of(feed),
          count,
          count == 1 ? "record" : "records",
          String.join(", ", reasons));
    }
    loggedReasons = reasons;
  }

  /** Returns how many records the last write refused or read back with another value. */
  synchronized long countNotRestored() {
    return reports.stream().mapToLong(report -> report.refused() + report.mismatched()).sum();
  }

  /** Whether that was not why the last write did not come to its end. */
  synchronized boolean isNews(String because) {
    return !because.equals(why);
  }

  private List<ScopeReport> merged(List<ScopeReport> now) {
    SortedMap<Scope, ScopeReport> all = new TreeMap<>();
    reports.forEach(each -> all.put(each.scope(), each));
    now.forEach(each -> all.put(each.scope(), each));
    return List.copyOf(all.values());
  }

  /** A write failed, or what has to follow it, and will be tried again. */
  synchronized void failed(Object by, String because) {
    endedEarly(by, because);
    become(SinkState.FAILED, by);
  }

  /**
   * A write ended early that nobody tries again, or not for this reason. A promotion may wait long
   * before it writes again: until then others say how the sink stands.
   */
  synchronized void endedEarly(Object by, String because) {
    why = because;
    failures++;
    if (promotion == by) {
      calledOff();
    }
  }

  /**
   * If it stands so, that is of no interest any more: another process took the place of the one
   * that was written; or the sink is nobody's duty on this host now, and is written anew when it is
   * again.
   */
  public synchronized void forget(SinkState what) {
    if (state == what) {
      become(SinkState.IDLE);
    }
  }

  /**
   * Ends what was said of the last write once nothing is left as it was of all that the cluster
   * held then: what was refused has been cleared or has outlived its time, or a client came again
   * and it was told of anew.
   *
   * @param isOver whether nothing is left of what a report lacks
   */
  void review(TableView table, long nowNanos, Predicate<ScopeReport> isOver) {
    NodeStatus.SinkStatus now = status();
    Instant written = now.lastWrite();
    if (!now.state().equals(SinkState.PARTIAL.name()) || written == null) {
      return;
    }
    List<Scope> lacking =
        now.lastReports().stream()
            .filter(report -> !report.complete() && !isOver.test(report))
            .map(ScopeReport::scope)
            .filter(table.counts()::containsKey)
            .toList();
    if (!lacking.isEmpty()) {
      if (nowNanos - reviewedNanos < REVIEW.toNanos()) {
        return;
      }
      reviewedNanos = nowNanos;
    }
    boolean anyLeft =
        lacking.stream()
            .flatMap(scope -> table.records(scope).stream())
            .anyMatch(each -> each.usedMs() <= written.toEpochMilli());
    synchronized (this) {
      if (!anyLeft && status().equals(now)) { // else a write has ended meanwhile
        become(SinkState.VERIFIED);
      }
    }
  }

  /** What the operator should know of it; null if nothing. */
  synchronized @Nullable Warning warning() {
    if (state == SinkState.FAILED) {
      return WarningCatalogue.SINK_FAILED.with(
          "The records of " + feed + " could not be restored on this host: " + why);
    }
    return state != SinkState.PARTIAL
        ? null
        : WarningCatalogue.SINK_PARTIAL.with(
            feed
                + ": The last write to Pound or the kernel was incomplete. "
                + reports.stream().mapToLong(ScopeReport::refused).sum()
                + " records were refused, and "
                + reports.stream().mapToLong(ScopeReport::mismatched).sum()
                + " had a different value when read back.");
  }

  /** Whether it is being written, or could not be. */
  synchronized boolean isUnfinished() {
    return state == SinkState.WRITING || state == SinkState.FAILED;
  }

  /** What the last write should have put in place and did not, in words; null if nothing. */
  public synchronized @Nullable String missing() {
    SortedMap<String, Long> missing =
        state == SinkState.VERIFIED ? new TreeMap<>() : missingByReason();
    long count = missing.values().stream().mapToLong(Long::longValue).sum();
    return count == 0
        ? null
        : feed + " is missing " + count + " records (" + String.join(", ", missing.keySet()) + ")";
  }

  synchronized SinkState state() {
    return state;
  }

  /**
   * Describes the records that this host could not place in its last write; null if there are none.
   * A full table is left out, because the endpoint knows whether another member's is larger.
   */
  synchronized @Nullable String rejected() {
    if (state != SinkState.PARTIAL) {
      return null;
    }
    SortedMap<String, Long> missing = missingByReason();
    missing.remove(Reason.TABLE_FULL.word());
    long count = missing.values().stream().mapToLong(Long::longValue).sum();
    return count == 0
        ? null
        : count + " records could not be restored (" + String.join(", ", missing.keySet()) + ")";
  }

  private SortedMap<String, Long> missingByReason() {
    SortedMap<String, Long> missing = new TreeMap<>();
    reports.forEach(
        report -> report.missing().forEach((reason, n) -> missing.merge(reason, n, Long::sum)));
    return missing;
  }

  synchronized NodeStatus.SinkStatus status() {
    return new NodeStatus.SinkStatus(
        state.name(), since, lastWrite, reports, why, writes, failures);
  }
}
