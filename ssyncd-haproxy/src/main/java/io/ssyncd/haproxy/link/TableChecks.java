package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.haproxy.table.TableMirror;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.table.TableView;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

/**
 * Keeps track of the checks for lost entries in one HAProxy process. A check is a full read or a
 * {@link KeyScan}. Guarded by the connection's lock, except for {@link #onEntriesCounted}.
 */
final class TableChecks {
  /** A smaller loss, as a share of all entries, is not worth an early read of all tables. */
  private static final double MIN_SHRINKAGE = 0.05;

  final UnmirroredKeys unmirrored = new UnmirroredKeys();

  /** The first {@link #number} at which {@link EntryCount} may try each table again. */
  final Map<Scope, Long> nextCountedScans = new HashMap<>();

  private final LocalTables tables;

  /** The tables that the current scan need not list. The marks of their entries mean nothing. */
  private final Set<Scope> provenComplete = new HashSet<>();

  private List<Scope> fullNopurgeAtLastCheck = List.of();
  private long number;
  private long runningSinceMs;
  private long completedSinceMs;
  private volatile Map<Scope, Long> entryCounts = Map.of();
  private volatile boolean shrunk;
  private volatile boolean wantedEarly;

  TableChecks(LocalTables tables) {
    this.tables = tables;
  }

  /** Counts the checks that have started. */
  long number() {
    return number;
  }

  /** Returns when the last completed check began. HAProxy had each older mirrored entry then. */
  long completedSinceMs() {
    return completedSinceMs;
  }

  /** Takes the number of entries in each table, as the admin socket shows it. */
  void onEntriesCounted(Map<Scope, Long> counts) {
    Map<Scope, Long> previous = entryCounts;
    long total = previous.values().stream().mapToLong(Long::longValue).sum();
    counts.forEach(
        (scope, count) -> {
          long lost = previous.getOrDefault(scope, 0L) - count;
          if (lost > count
              && lost >= total * MIN_SHRINKAGE
              && !tables.member.config.holdsSums(scope.name())) {
            shrunk = true;
          }
        });
    entryCounts = Map.copyOf(counts);
  }

  /** Asks for a check that begins after the given time. */
  void requestCheckAfter(long timeMs) {
    if (runningSinceMs <= timeMs) {
      wantedEarly = true;
    }
  }

  /** Returns whether a loss is likely, so that the next check should not wait for its interval. */
  boolean isWantedEarly() {
    return wantedEarly || shrunk;
  }

  /** Returns whether a {@link KeyScan} may replace the periodic read. */
  boolean shouldScan() {
    return tables.size() + tables.summed().size() >= KeyScan.MIN_ENTRIES
        && tables.summed().isFilled()
        && tables.isWritten()
        && tables.scopes().stream().noneMatch(tables.mirrors::isIncomplete)
        && tables.evictions.knowsSizes()
        && !mayHaveUnreplicatedEntries();
  }

  /**
   * The cluster refuses the new keys of a full {@code nopurge} table, even if HAProxy has just made
   * room for them. Only a full read offers them again, and the one that finds a {@code clear table}
   * comes too early.
   */
  private boolean mayHaveUnreplicatedEntries() {
    TableView state = tables.member.replica();
    return state != null
        && tables.scopes().stream()
            .filter(scope -> isFullNopurge(scope) || fullNopurgeAtLastCheck.contains(scope))
            .anyMatch(
                scope -> tables.mirrors.of(scope).size() > state.counts().getOrDefault(scope, 0));
  }

  private boolean isFullNopurge(Scope scope) {
    return tables.evictions.isNopurge(scope)
        && tables.evictions.isNearlyFull(scope, tables.mirrors.of(scope).size());
  }

  /**
   * Returns the tables that the scan must check. It leaves out those in a flood, because their keys
   * change faster than a listing could match them. A full read would follow, and delay all tables.
   */
  List<Scope> onScanStarted() {
    Set<Scope> inFlux = shrunk ? Set.of() : tables.evictions.takeTablesInFlux();
    onStarted();
    provenComplete.addAll(inFlux);
    return tables.scopes().stream().filter(scope -> !inFlux.contains(scope)).toList();
  }

  void onReadStarted() {
    unmirrored.forgetAll();
    onStarted();
  }

  private void onStarted() {
    number++;
    provenComplete.clear();
    fullNopurgeAtLastCheck = tables.scopes().stream().filter(this::isFullNopurge).toList();
    wantedEarly = false;
    shrunk = false;
    runningSinceMs = tables.member.config.nowMs();
    tables.mirrors.all().forEach(TableMirror::markAllUnseen);
    tables.summed().onReadStarted();
  }

  void onCompleted() {
    completedSinceMs = runningSinceMs;
    tables.out.deferred.onCheckCompleted();
  }

  /** Records that a scan has listed the key, and returns false if the mirror lacks it. */
  boolean markAsSeen(OpaqueKey key) {
    TableMirror mirror = tables.mirrors.find(key.scope());
    if (mirror == null) {
      // A share omits blank entries, so an unknown key is no reason for a full read.
      tables.summed().markAsSeen(key);
      return true;
    }
    return mirror.markAsSeen(key);
  }

  void onProvenComplete(Scope scope) {
    provenComplete.add(scope);
    tables.mirrors.of(scope).verifySentEntries();
  }

  /**
   * Drops the expired entries that the check did not show, and returns whether others are missing.
   */
  boolean dropExpiredAndFindMissing() {
    long soonMs = tables.member.config.nowMs() + LocalEntry.TIME_TOLERANCE_MS;
    AtomicBoolean missing = new AtomicBoolean();
    forEachUnseen(
        local -> {
          if (local.entry().isExpiredAt(soonMs)) {
            tables.mirrors.remove(local.entry().key());
          } else {
            missing.set(true);
          }
        });
    return missing.get() || tables.summed().hasMissingEntries();
  }

  void forEachUnseen(Consumer<LocalEntry> visitor) {
    for (TableMirror mirror : tables.mirrors.all()) {
      if (!provenComplete.contains(mirror.definition.scope())) {
        mirror.forEachUnseen(visitor);
      }
    }
  }
}
