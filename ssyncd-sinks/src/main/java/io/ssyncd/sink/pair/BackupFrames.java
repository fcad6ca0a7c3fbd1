package io.ssyncd.sink.pair;

import io.ssyncd.log.Entry;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.pair.PairEncoder;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/** Encodes changes in the legacy protocol and sends them to one legacy backup. Not thread-safe. */
final class BackupFrames {
  /**
   * The counter label for a session that is not sent because this host's Pound lacks its service or
   * backend.
   */
  static final String NO_PLACE = "no-place";

  private static final int CHUNK_BYTES = 32 * 1024;

  private final OutputStream out;
  private final Stamps stamps;
  private final Positions positions;
  private final BackupCounters counters;
  private final ByteBuffer chunk = ByteBuffer.allocate(CHUNK_BYTES);

  /**
   * The farms and tables that were sent to the backup. Each must be cleared by name, because the
   * legacy protocol has no command to clear everything.
   */
  private final Set<Scope> told = new TreeSet<>();

  private final Map<String, Long> serviceOf = new HashMap<>();

  BackupFrames(OutputStream out, Stamps stamps, Positions positions, BackupCounters counters) {
    this.out = out;
    this.stamps = stamps;
    this.positions = positions;
    this.counters = counters;
  }

  void put(SessionRecord record) throws IOException, InterruptedException {
    if (record instanceof HttpSession session) {
      put(session);
    } else if (record instanceof RecentEntry entry) {
      put(entry);
    }
  }

  private void put(HttpSession kept) throws IOException {
    HttpSession session = positions.of(kept);
    if (session == null) {
      counters.notSent(NO_PLACE);
      return;
    }
    HttpSession other = positions.other(kept.key());
    boolean newer = other != null && other.lastAccessMs() > kept.lastAccessMs();
    if (newer || !isSent(PairEncoder.refusal(session))) {
      return;
    }
    noteService(session.key());
    told.add(session.key().scope());
    PairEncoder.session(session, room());
    counters.frame();
  }

  /**
   * Detects a second service on one listener. A legacy backup drops all other services of a
   * listener when a new one appears.
   */
  private void noteService(HttpKey key) {
    Long before = serviceOf.putIfAbsent(key.farm() + "/" + key.listener(), key.service());
    if (before != null && before != key.service()) {
      counters.severalServices();
    }
  }

  private void put(RecentEntry entry) throws IOException, InterruptedException {
    if (!isSent(PairEncoder.refusal(entry.key()))) {
      return;
    }
    long[] jiffies;
    try {
      jiffies = stamps.of(entry);
    } catch (IOException e) {
      counters.notSent("no-jiffies");
      return;
    }
    told.add(entry.key().scope());
    PairEncoder.entry(entry.key(), entry.ttl(), jiffies, room());
    counters.frame();
  }

  void change(Mutation mutation) throws IOException, InterruptedException {
    if (mutation instanceof Mutation.Put put) {
      put(put.session());
    } else if (mutation instanceof Mutation.Delete delete) {
      gone(delete.key());
    } else {
      clear(mutation.scope());
    }
  }

  private void gone(SessionKey key) throws IOException {
    if (key instanceof HttpKey http) {
      gone(http);
    } else if (key instanceof RecentKey recent && isSent(PairEncoder.refusal(recent))) {
      PairEncoder.entryGone(recent, room());
      counters.frame();
    }
  }

  private void gone(HttpKey kept) throws IOException {
    HttpKey key = positions.of(kept);
    if (key == null) {
      counters.notSent(NO_PLACE);
      return;
    }
    HttpSession other = positions.other(kept);
    if (other != null) {
      put(other); // The session was not deleted, but moved to another replicated key.
    } else if (isSent(PairEncoder.refusal(key))) {
      PairEncoder.sessionGone(key, room());
      counters.frame();
    }
  }

  void clear(Entry.Operation.Clear clear) throws IOException {
    for (Scope scope : Set.copyOf(told)) {
      if (scope.kind() == clear.kind() && (clear.scope() == null || scope.equals(clear.scope()))) {
        clear(scope);
      }
    }
  }

  private void clear(Scope scope) throws IOException {
    if (told.remove(scope)) {
      if (scope.kind() == Kind.HTTP) {
        PairEncoder.farmCleared(scope.name(), room());
      } else {
        PairEncoder.tableFlushed(scope.name(), room());
      }
      counters.frame();
    }
  }

  private boolean isSent(Optional<String> refusal) {
    refusal.ifPresent(counters::notSent);
    return refusal.isEmpty();
  }

  private ByteBuffer room() throws IOException {
    if (chunk.remaining() < PairEncoder.MAX_FRAME) {
      flush();
    }
    return chunk;
  }

  /** Sends the buffered frames. Blocks if the backup is not reading. */
  void flush() throws IOException {
    out.write(chunk.array(), 0, chunk.position());
    out.flush();
    chunk.clear();
  }
}
