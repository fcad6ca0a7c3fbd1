package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.admin.TableCommands;
import io.ssyncd.haproxy.peers.DataType;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.haproxy.table.TableMirror;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Tries to prove from HAProxy's entry count that one table has lost nothing, so that a {@link
 * KeyScan} need not list it. An instance serves one scan, on the scan's thread.
 *
 * <p>The proof compares the field {@code used} of {@code show table} with the highest value that it
 * can have had. That bound is the sum of three terms:
 *
 * <ul>
 *   <li>The mirror's entries after a barrier that <em>follows</em> the count. They include every
 *       insertion that HAProxy has counted.
 *   <li>The {@link UnmirroredKeys}. HAProxy frees an expired entry late if a connection tracks it,
 *       or if a peer has shortened its lifetime. A key therefore leaves the bound only if a lookup
 *       <em>before</em> the count has not found it.
 *   <li>The streams in all backends, if the table stores servers. A stick rule allocates one entry
 *       for each request, even of a known client, and {@code used} includes it until the response.
 * </ul>
 *
 * <p>No term can be too low. The count can briefly be too high, because a thread of HAProxy
 * allocates an entry for each update from a peer, even of a known key. The proof therefore takes
 * the lower of two counts, and needs two matches in a row once it has seen a shortfall. A term is
 * too high if an entry is added or expires during the attempt, which is therefore repeated. It
 * stays too high while a stream without such an allocation is open, and the table is then listed.
 */
final class EntryCount {
  /** A smaller table costs less to list than to count. */
  private static final int MIN_ENTRIES = 500;

  /** One lookup is assumed to cost as much as this many lines of a listing. */
  private static final int LINES_PER_LOOKUP = 4;

  private static final int LOOKUPS_PER_BATCH = 500;
  private static final int MAX_ATTEMPTS = 16;

  /** After a failed count with several batches of lookups, this many scans skip the count. */
  private static final int SCANS_WITHOUT_COUNT = 7;

  /** The retries delay the listing that finds a deletion, so they must take less time than it. */
  private static final long MAX_RETRY_MS = 150;

  /** A larger difference is unlikely to vanish in another attempt. */
  private static final int MAX_DIFFERENCE_TO_RETRY = 16;

  /** Entries that expire within this time may do so before the last attempt. */
  private static final long HORIZON_MS = 2000;

  /** An entry is looked up again from this long before the expiry that HAProxy has shown. */
  private static final long LOOKUP_LEAD_MS = 10;

  private static final String SHOW_BACKENDS = "show stat -1 2 -1";
  private static final int CURRENT_STREAMS_COLUMN = 4;
  private static final int TOTAL_STREAMS_COLUMN = 7;

  private final PeerConnection connection;
  private final LocalTables tables;
  private final AdminSocket admin;
  private final Scope scope;
  private final String name;
  private final TableMirror mirror;

  private final long readNumber;

  /** Maps each key that HAProxy may have expired to the earliest time of its next lookup. */
  private final Map<OpaqueKey, Long> doubtful = new HashMap<>();

  /**
   * @param name the table's name on the admin socket
   * @param readNumber the scan's {@link TableChecks#number}
   */
  EntryCount(
      PeerConnection connection, AdminSocket admin, Scope scope, String name, long readNumber) {
    this.connection = connection;
    this.tables = connection.session.tables;
    this.admin = admin;
    this.scope = scope;
    this.name = name;
    this.mirror = tables.mirror(scope);

    this.readNumber = readNumber;
  }

  /**
   * Returns true if HAProxy has all entries of the mirror, and otherwise the caller must list the
   * table. Drops the expired entries. Takes the connection's lock, except during I/O.
   */
  boolean provesTableComplete() throws IOException, InterruptedException {
    connection.lock.lock();
    try {
      connection.requireOpen();
      if (readNumber < tables.checks.nextCountedScans.getOrDefault(scope, 0L)
          || !findDoubtfulKeys()) {
        return false;
      }
      // An erasure that is still on its way would create its entry after the lookup.
      KeyScan.awaitBarrier(connection);
      int lookups = lookUpInBatches();
      long deadlineMs = nowMs() + MAX_RETRY_MS;
      boolean sawShortfall = false;
      long previous = 0;
      for (int attempt = 0; attempt < MAX_ATTEMPTS && nowMs() <= deadlineMs; attempt++) {
        long difference = compareWithBound();
        if (difference == 0 && (!sawShortfall || previous == 0)) {
          doubtful.keySet().stream()
              .filter(key -> mirror.get(key) == null)
              .forEach(tables.checks.unmirrored::add);
          tables.checks.onProvenComplete(scope);
          return true;
        }
        if (Math.abs(difference) > MAX_DIFFERENCE_TO_RETRY) {
          break;
        }
        sawShortfall |= difference > 0;
        previous = difference;
      }
      if (lookups > LOOKUPS_PER_BATCH) {
        tables.checks.nextCountedScans.put(scope, readNumber + SCANS_WITHOUT_COUNT + 1);
      }
      return false;
    } finally {
      connection.lock.unlock();
    }
  }

  /** Returns false if the keys are unknown, or too many to look up. */
  private boolean findDoubtfulKeys() {
    Set<OpaqueKey> unmirrored = tables.checks.unmirrored.of(scope);
    if (unmirrored == null || mirror.size() < MIN_ENTRIES) {
      return false;
    }
    int limit = Math.min(UnmirroredKeys.MAX_KEYS, mirror.size() / LINES_PER_LOOKUP);
    if (layout().expireMs() != 0) {
      mirror.forEachUsedBefore(
          nowMs() + HORIZON_MS - layout().expireMs(),
          (key, usedMs) -> {
            if (doubtful.size() <= limit) {
              doubtful.put(key, usedMs + layout().expireMs() - LocalEntry.TIME_TOLERANCE_MS);
            }
          });
    }
    unmirrored.forEach(key -> doubtful.put(key, 0L));
    unmirrored.clear();
    return doubtful.size() <= limit
        && doubtful.keySet().stream().allMatch(key -> TableCommands.keyArgument(key) != null);
  }

  /** Returns the number of keys that were looked up. */
  private int lookUpInBatches() throws IOException, InterruptedException {
    List<OpaqueKey> due = dueKeys();
    for (int from = 0; from < due.size(); from += LOOKUPS_PER_BATCH) {
      lookUpAndRun(due.subList(from, Math.min(due.size(), from + LOOKUPS_PER_BATCH)), List.of());
    }
    return due.size();
  }

  private List<OpaqueKey> dueKeys() {
    long nowMs = nowMs();
    return doubtful.entrySet().stream()
        .filter(each -> each.getValue() <= nowMs)
        .map(Map.Entry::getKey)
        .toList();
  }

  /** Returns the bound minus the count, or {@link Long#MAX_VALUE} if there is no bound. */
  private long compareWithBound() throws IOException, InterruptedException {
    boolean sticks = layout().storesServer || layout().field(DataType.SERVER_ID) != null;
    List<String> responses =
        lookUpAndRun(
            dueKeys(),
            sticks
                ? List.of(SHOW_BACKENDS, "show table", "show table", SHOW_BACKENDS)
                : List.of("show table", "show table"));
    KeyScan.awaitBarrier(connection);
    Set<OpaqueKey> removedMeanwhile = tables.checks.unmirrored.of(scope);
    if (removedMeanwhile == null || !connection.session.shouldScan()) {
      return Long.MAX_VALUE;
    }
    Set<OpaqueKey> unmirrored = new HashSet<>(removedMeanwhile);
    unmirrored.addAll(doubtful.keySet());
    unmirrored.removeIf(key -> mirror.get(key) != null);
    long streams = sticks ? maxStreamsBetween(responses.get(0), responses.get(3)) : 0;
    int first = sticks ? 1 : 0;
    long used = Math.min(parseUsed(responses.get(first)), parseUsed(responses.get(first + 1)));
    return streams + mirror.size() + unmirrored.size() - used;
  }

  /** Sends the lookups and then the commands in one request. Returns the commands' responses. */
  private List<String> lookUpAndRun(List<OpaqueKey> keys, List<String> commands)
      throws IOException, InterruptedException {
    long startMs = nowMs();
    List<String> responses;
    connection.lock.unlock();
    try {
      List<String> request = new ArrayList<>();
      for (OpaqueKey key : keys) {
        request.add("show table " + name + " key " + TableCommands.keyArgument(key));
      }
      request.addAll(commands);
      responses = admin.runAll(request);
    } finally {
      connection.lock.lock();
    }
    connection.requireOpen();
    if (tables.checks.number() != readNumber) {
      throw new IOException("a full read has started");
    }
    for (int i = 0; i < keys.size(); i++) {
      onLookup(keys.get(i), responses.get(i), startMs);
    }
    return responses.subList(keys.size(), responses.size());
  }

  private void onLookup(OpaqueKey key, String response, long startMs) {
    LocalEntry local = mirror.get(key);
    boolean mayHaveExpired =
        local != null && local.entry().isExpiredAt(startMs + LocalEntry.TIME_TOLERANCE_MS);
    if (response.isEmpty()) {
      doubtful.remove(key);
    } else {
      // An error message leaves the key in the bound, as does a table without expiry.
      long remainingMs =
          layout().expireMs() != 0 && response.contains(InterruptedClear.EXPIRY)
              ? InterruptedClear.remainingMs(response)
              : HORIZON_MS;
      doubtful.put(key, startMs + remainingMs - LOOKUP_LEAD_MS);
      mayHaveExpired &= remainingMs == 0;
    }
    if (mayHaveExpired) {
      tables.mirrors.drop(key);
    }
  }

  private long parseUsed(String headers) throws IOException {
    String start = "# table: " + name + ",";
    String header =
        headers
            .lines()
            .filter(line -> line.startsWith(start))
            .findFirst()
            .orElseThrow(() -> new IOException("HAProxy did not count the table " + name));
    return Long.parseLong(header.substring(header.lastIndexOf(':') + 1).strip());
  }

  /** Returns how many streams can have been open at once between two outputs of the statistics. */
  private static long maxStreamsBetween(String before, String after) {
    long started = sum(after, TOTAL_STREAMS_COLUMN) - sum(before, TOTAL_STREAMS_COLUMN);
    // "clear counters all" resets the totals.
    return started < 0 ? Integer.MAX_VALUE : sum(before, CURRENT_STREAMS_COLUMN) + started;
  }

  private static long sum(String statistics, int column) {
    return statistics
        .lines()
        .filter(line -> !line.startsWith("#"))
        .mapToLong(line -> Long.parseLong(line.split(",", column + 2)[column]))
        .sum();
  }

  private TableLayout layout() {
    return mirror.definition.layout();
  }

  private long nowMs() {
    return tables.member.config.nowMs();
  }
}
