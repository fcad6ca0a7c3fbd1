package io.ssyncd.source.pound;

import com.google.common.collect.AbstractIterator;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.table.packed.LowWatermark;
import io.ssyncd.table.packed.PackedMap;
import io.ssyncd.table.packed.PackedMapView;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A local copy of the sessions that one Pound process has reported to ssyncd. ssyncd compares this
 * copy with each dump of Pound's sessions to detect deletions. A session that Pound never reported
 * is not deleted from the cluster just because a dump lacks it.
 *
 * <p>The socket reader thread adds sessions, and any thread may read. The lock is held for one
 * session at a time. Once this copy is full, further sessions are ignored.
 */
public final class Mirror {
  private final String farm;
  private final int capacity;
  private final Map<ServiceId, Integer> countByService = new HashMap<>();
  private final ByteBuffer buffer = ByteBuffer.allocate(Mirrored.MAX_BYTES);

  /** Created once, because the C1 compiler allocates a bound method reference slowly. */
  private final PackedMap.RecordDecoder<Mirrored> decoder = this::decodeSession;

  private PackedMap sessions = new PackedMap(Mirrored.KEY_PREFIX_BYTES);

  /**
   * The entry that was stored last, or null after a removal. A new session is updated right after
   * it is stored, so it is encoded only at the next call of {@link #encodedSessions}.
   */
  private @Nullable Mirrored lastStored;

  private boolean lastStoredIsEncoded;

  /** The latest dump's sequence number when a session was last ignored; null if none is missing. */
  private @Nullable Long dumpAtLastOverflow;

  /** Identifies a service by its listener and service positions in pound.cfg. */
  record ServiceId(long listener, long service) {
    static ServiceId of(HttpKey key) {
      return new ServiceId(key.listener(), key.service());
    }
  }

  Mirror(String farm, int capacity) {
    this.farm = farm;
    this.capacity = capacity;
  }

  /** Returns the session with the given key as Pound last reported it, or null if there is none. */
  public @Nullable HttpSession get(HttpKey key) {
    Mirrored found = find(key);
    return found == null ? null : found.session();
  }

  synchronized @Nullable Mirrored find(HttpKey key) {
    return encodedSessions().get(encodeKey(key), decoder);
  }

  private Mirrored decodeSession(byte[] from, int at, int length) {
    return new Mirrored(this, farm, ByteBuffer.wrap(from, at, length));
  }

  private byte[] encodeKey(HttpKey key) {
    buffer.clear();
    Mirrored.writeKey(key, buffer);
    return Arrays.copyOf(buffer.array(), buffer.position());
  }

  /**
   * Returns the session with the given key, or null if Pound has not reported it since the given
   * session dump was requested.
   */
  public @Nullable HttpSession get(HttpKey key, Dump since) {
    Mirrored found = find(key);
    return found == null || found.dumpSequenceNumberWhenReported() < since.generation()
        ? null
        : found.session();
  }

  /**
   * Returns the number of sessions that Pound reported during or after the session dump {@code
   * since}.
   */
  public int size(Dump since) {
    int count = 0;
    PackedMapView.Cursor each = snapshotSessions().cursor();
    while (each.next()) {
      count += readDumpSequenceNumber(each) >= since.generation() ? 1 : 0;
    }
    return count;
  }

  private synchronized PackedMapView snapshotSessions() {
    return encodedSessions().copyOnWriteView();
  }

  /**
   * Reads the dump sequence number from the last eight bytes of an encoded session. ssyncd numbers
   * its dump requests, and tags each session that Pound reports with the latest number.
   */
  private static long readDumpSequenceNumber(PackedMapView.Cursor at) {
    return ByteBuffer.wrap(at.bytes()).getLong(at.offset() + at.length() - Long.BYTES);
  }

  /** Returns a copy of all sessions. */
  public List<HttpSession> sessions() {
    List<HttpSession> all = new ArrayList<>();
    PackedMapView.Cursor each = snapshotSessions().cursor();
    while (each.next()) {
      all.add(decodeSession(each).session());
    }
    return all;
  }

  private Mirrored decodeSession(PackedMapView.Cursor cursor) {
    return decodeSession(cursor.bytes(), cursor.offset(), cursor.length());
  }

  public synchronized int size() {
    return encodedSessions().size();
  }

  /** Returns the maximum number of sessions. */
  public int bound() {
    return capacity;
  }

  /** Returns whether sessions were ignored at the capacity, and have not been read again since. */
  synchronized boolean isMissingSessions() {
    return dumpAtLastOverflow != null;
  }

  /** Returns whether sessions are missing and this copy is below the low watermark again. */
  public synchronized boolean hasSpaceForMissingSessions() {
    return isMissingSessions() && LowWatermark.isBelow(encodedSessions().size(), capacity);
  }

  /** Marks this copy as complete, unless a session was ignored after the dump was requested. */
  synchronized void onDumpComplete(long dumpSequenceNumber) {
    if (dumpAtLastOverflow != null && dumpAtLastOverflow < dumpSequenceNumber) {
      dumpAtLastOverflow = null;
    }
  }

  synchronized boolean containsSession(HttpKey key) {
    return encodedSessions().get(encodeKey(key), (from, at, length) -> true) != null;
  }

  synchronized int size(ServiceId service) {
    return countByService.getOrDefault(service, 0);
  }

  /** Returns the keys of a point-in-time view of all sessions. The keys are decoded lazily. */
  Iterable<HttpKey> keys() {
    PackedMapView all = snapshotSessions();
    return () ->
        new AbstractIterator<HttpKey>() {
          private final PackedMapView.Cursor each = all.cursor();

          @Override
          protected @Nullable HttpKey computeNext() {
            return each.next() ? decodeSession(each).session().key() : endOfData();
          }
        };
  }

  /**
   * Stores a session that Pound reported, and returns the stored entry. Returns null if the session
   * is new and the capacity is reached.
   *
   * @param dumpSequenceNumber the sequence number of the most recently requested session dump
   */
  synchronized @Nullable Mirrored put(HttpSession session, long dumpSequenceNumber) {
    HttpKey key = session.key();
    Mirrored known = find(key);
    if (known == null) {
      if (encodedSessions().size() >= capacity) {
        dumpAtLastOverflow = dumpSequenceNumber;
        return null;
      }
      countByService.merge(ServiceId.of(key), 1, Integer::sum);
    }
    Mirrored now = new Mirrored(this, session, dumpSequenceNumber, known);
    storeSession(now);
    return now;
  }

  /** The session must be {@link #lastStored}, or follow a lookup that has encoded that entry. */
  private void storeSession(Mirrored session) {
    lastStored = session;
    lastStoredIsEncoded = false;
  }

  /** Returns all sessions, including the one that was stored last. Overwrites {@link #buffer}. */
  private PackedMap encodedSessions() {
    if (lastStored != null && !lastStoredIsEncoded) {
      lastStoredIsEncoded = true;
      lastStored.encodeTo(buffer.clear());
      boolean unused =
          sessions.put(buffer.array(), buffer.position(), PackedMap.RemovalListener.IGNORE);
    }
    return sessions;
  }

  /**
   * Applies {@code change} to the stored version of the given session, and stores the result. Does
   * nothing if the session no longer exists.
   *
   * <p>{@link Mirrored} uses this method to store which version of the session was last submitted
   * for replication, and which version the leader chose not to replicate.
   */
  @SuppressWarnings("ReferenceEquality") // Only the same instance is known to be current.
  synchronized void updateStoredSessionIfPresent(Mirrored entry, Consumer<Mirrored> change) {
    Mirrored now = entry == lastStored ? entry : find(entry.session().key());
    if (now != null) {
      change.accept(now);
      storeSession(now);
    }
  }

  /** Removes a session and returns it, or returns null if the session was unknown. */
  synchronized @Nullable Mirrored remove(HttpKey key) {
    Mirrored removed = find(key);
    if (removed != null) {
      lastStored = null;
      boolean unused = encodedSessions().remove(encodeKey(key), PackedMap.RemovalListener.IGNORE);
      countByService.computeIfPresent(
          ServiceId.of(key), (service, count) -> count > 1 ? count - 1 : null);
    }
    return removed;
  }

  /** Removes the matching sessions one by one, so that other threads can add more meanwhile. */
  void removeIf(Predicate<HttpSession> filter) {
    PackedMapView.Cursor each = snapshotSessions().cursor();
    while (each.next()) {
      HttpSession session = decodeSession(each).session();
      if (filter.test(session)) {
        removeSessionIfUnchanged(session);
      }
    }
  }

  private synchronized void removeSessionIfUnchanged(HttpSession session) {
    if (session.equals(get(session.key()))) {
      Mirrored unused = remove(session.key());
    }
  }

  /**
   * Removes the sessions that match {@code test} and that Pound last reported before the dump with
   * the given sequence number.
   *
   * @return the removed sessions
   */
  List<Mirrored> removeIfNotReportedSinceDump(
      long dumpSequenceNumber, Predicate<HttpSession> test) {
    List<Mirrored> absent = new ArrayList<>();
    PackedMapView.Cursor each = snapshotSessions().cursor();
    while (each.next()) {
      if (readDumpSequenceNumber(each) < dumpSequenceNumber) {
        HttpSession candidate = decodeSession(each).session();
        if (test.test(candidate)) {
          removeSessionIfStale(dumpSequenceNumber, candidate.key(), absent);
        }
      }
    }
    return absent;
  }

  /**
   * Removes one session if Pound has not reported it since the given dump. The check is repeated
   * under the lock, because the socket reader thread may have updated the session since the caller
   * checked it.
   */
  private synchronized void removeSessionIfStale(
      long dumpSequenceNumber, HttpKey key, List<Mirrored> removedSessions) {
    Mirrored now = find(key);
    if (now != null && now.dumpSequenceNumberWhenReported() < dumpSequenceNumber) {
      removedSessions.add(now);
      Mirrored unused = remove(key);
    }
  }

  /** Removes all sessions. Called after connecting to a different Pound process. */
  synchronized void clear() {
    sessions = new PackedMap(Mirrored.KEY_PREFIX_BYTES);
    countByService.clear();
    lastStored = null;
    dumpAtLastOverflow = null;
  }
}
