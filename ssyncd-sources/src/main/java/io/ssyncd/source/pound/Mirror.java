package io.ssyncd.source.pound;

import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.table.packed.PackedMap;
import io.ssyncd.table.packed.PackedView;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * What this link saw one Pound process hold since it first connected to it. Only what is in here
 * can be missed, and so be removed from the cluster because it is absent.
 *
 * <p>The thread that reads the link tells what there is; everybody may read: nobody holds the lock
 * for longer than one session takes. Bounded: what comes beyond {@link #bound()} is counted and
 * left out.
 */
public final class Mirror {
  private final String farm;
  private final int bound;
  private final Map<ServiceId, Integer> services = new HashMap<>();
  private final ByteBuffer buffer = ByteBuffer.allocate(Mirrored.MAX_BYTES);
  private PackedMap sessions = new PackedMap(Mirrored.COUNTED_AT);
  private long overflows;

  /** A service of the farm. */
  record ServiceId(long listener, long service) {
    static ServiceId of(HttpKey key) {
      return new ServiceId(key.listener(), key.service());
    }
  }

  /** An empty mirror for at most {@code bound} sessions of a farm. */
  Mirror(String farm, int bound) {
    this.farm = farm;
    this.bound = bound;
  }

  /** The session of that key, if Pound was seen to hold it. */
  public @Nullable HttpSession get(HttpKey key) {
    Mirrored found = mirrored(key);
    return found == null ? null : found.session();
  }

  synchronized @Nullable Mirrored mirrored(HttpKey key) {
    return sessions.get(bytes(key), this::read);
  }

  private Mirrored read(byte[] from, int at, int length) {
    return new Mirrored(this, farm, ByteBuffer.wrap(from, at, length));
  }

  private byte[] bytes(HttpKey key) {
    buffer.clear();
    Mirrored.writeKey(key, buffer);
    return Arrays.copyOf(buffer.array(), buffer.position());
  }

  /** The session of that key, if the dump or what came after it had it. */
  public @Nullable HttpSession get(HttpKey key, Dump since) {
    Mirrored found = mirrored(key);
    return found == null || found.generation() < since.generation() ? null : found.session();
  }

  /** How many sessions the dump and what came after it had. */
  public int size(Dump since) {
    int count = 0;
    PackedView.Cursor each = view().cursor();
    while (each.next()) {
      count += generation(each) >= since.generation() ? 1 : 0;
    }
    return count;
  }

  private synchronized PackedView view() {
    return sessions.view();
  }

  /** What a session ends with. */
  private static long generation(PackedView.Cursor at) {
    return ByteBuffer.wrap(at.bytes()).getLong(at.at() + at.length() - Long.BYTES);
  }

  /** A copy of all sessions. */
  public List<HttpSession> sessions() {
    List<HttpSession> all = new ArrayList<>();
    PackedView.Cursor each = view().cursor();
    while (each.next()) {
      all.add(read(each).session());
    }
    return all;
  }

  private Mirrored read(PackedView.Cursor at) {
    return read(at.bytes(), at.at(), at.length());
  }

  /** How many sessions there are. */
  public synchronized int size() {
    return sessions.size();
  }

  /** How many sessions there may be. */
  public int bound() {
    return bound;
  }

  /** How many sessions were left out because there were too many. */
  public synchronized long overflows() {
    return overflows;
  }

  synchronized boolean holds(HttpKey key) {
    return sessions.get(bytes(key), (from, at, length) -> true) != null;
  }

  /** How many sessions of a service there are. */
  synchronized int size(ServiceId service) {
    return services.getOrDefault(service, 0);
  }

  /** The keys of all sessions that there are now, made one by one. */
  Iterable<HttpKey> keys() {
    PackedView all = view();
    return () ->
        new Iterator<>() {
          private final PackedView.Cursor each = all.cursor();
          private boolean more = each.next();

          @Override
          public boolean hasNext() {
            return more;
          }

          @Override
          public HttpKey next() {
            HttpKey key = read(each).session().key();
            more = each.next();
            return key;
          }
        };
  }

  /** Stores a session that Pound reported. Returns null if the mirror is full. */
  synchronized @Nullable Mirrored put(HttpSession session, long generation) {
    HttpKey key = session.key();
    Mirrored known = mirrored(key);
    if (known == null) {
      if (sessions.size() >= bound) {
        overflows++;
        return null;
      }
      services.merge(ServiceId.of(key), 1, Integer::sum);
    }
    Mirrored now = new Mirrored(this, session, generation, known);
    write(now);
    return now;
  }

  private void write(Mirrored session) {
    buffer.clear();
    session.write(buffer);
    boolean unused = sessions.put(buffer.array(), buffer.position(), PackedMap.Gone.UNSEEN);
  }

  /** Changes what the source keeps of a session, if that is still here. */
  synchronized void change(HttpKey key, Consumer<Mirrored> change) {
    Mirrored now = mirrored(key);
    if (now != null) {
      change.accept(now);
      write(now);
    }
  }

  /** Pound told that a session is gone; null if it was not known. */
  synchronized @Nullable Mirrored remove(HttpKey key) {
    Mirrored gone = mirrored(key);
    if (gone != null) {
      boolean unused = sessions.remove(bytes(key), PackedMap.Gone.UNSEEN);
      services.computeIfPresent(
          ServiceId.of(key), (service, count) -> count > 1 ? count - 1 : null);
    }
    return gone;
  }

  /** Removes the matching sessions one by one, so that other threads can add more meanwhile. */
  void removeIf(Predicate<HttpSession> test) {
    PackedView.Cursor each = view().cursor();
    while (each.next()) {
      HttpSession session = read(each).session();
      if (test.test(session)) {
        removeIfUnchanged(session);
      }
    }
  }

  private synchronized void removeIfUnchanged(HttpSession session) {
    if (session.equals(get(session.key()))) {
      Mirrored unused = remove(session.key());
    }
  }

  /**
   * Takes out what was last seen before {@code generation} and passes the test.
   *
   * @return what was taken out
   */
  List<Mirrored> removeOlder(long generation, Predicate<HttpSession> test) {
    List<Mirrored> absent = new ArrayList<>();
    PackedView.Cursor each = view().cursor();
    while (each.next()) {
      if (generation(each) < generation) {
        HttpSession candidate = read(each).session();
        if (test.test(candidate)) {
          removeOlder(generation, candidate.key(), absent);
        }
      }
    }
    return absent;
  }

  /** The reading thread may have seen it meanwhile. */
  private synchronized void removeOlder(long generation, HttpKey key, List<Mirrored> absent) {
    Mirrored now = mirrored(key);
    if (now != null && now.generation() < generation) {
      absent.add(now);
      Mirrored unused = remove(key);
    }
  }

  /** Another process: nothing is known of it. */
  synchronized void clear() {
    sessions = new PackedMap(Mirrored.COUNTED_AT);
    services.clear();
  }
}
