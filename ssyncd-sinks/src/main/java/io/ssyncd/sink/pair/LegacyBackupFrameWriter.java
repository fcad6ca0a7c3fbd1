package io.ssyncd.sink.pair;

import io.ssyncd.log.entry.Entry;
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
final class LegacyBackupFrameWriter {
  /**
   * The counter label for a session that is not sent because this host's Pound lacks its service or
   * backend.
   */
  static final String REASON_NO_LOCAL_BACKEND = "no-place";

  private static final int CHUNK_BYTES = 32 * 1024;

  private final OutputStream out;
  private final Stamps stamps;
  private final LegacyPoundSessionTranslator indexMapper;
  private final LegacyBackupCounters counters;
  private final ByteBuffer chunk = ByteBuffer.allocate(CHUNK_BYTES);

  /**
   * The farms and tables that were sent to the legacy backup. The legacy protocol has no command to
   * clear everything, so emptying the backup takes one clear command for each of them.
   */
  private final Set<Scope> sentScopes = new TreeSet<>();

  private final Map<String, Long> serviceOf = new HashMap<>();

  LegacyBackupFrameWriter(
      OutputStream out,
      Stamps stamps,
      LegacyPoundSessionTranslator indexMapper,
      LegacyBackupCounters counters) {
    this.out = out;
    this.stamps = stamps;
    this.indexMapper = indexMapper;
    this.counters = counters;
  }

  void sendPut(SessionRecord record) throws IOException, InterruptedException {
    if (record instanceof HttpSession session) {
      sendPut(session);
    } else if (record instanceof RecentEntry entry) {
      sendPut(entry);
    }
  }

  private void sendPut(HttpSession replicatedSession) throws IOException {
    HttpSession session = indexMapper.translateToLocalPoundPositions(replicatedSession);
    if (session == null) {
      counters.notSent.incrementAndGet(REASON_NO_LOCAL_BACKEND);
      return;
    }
    HttpSession other = indexMapper.findSessionByAlternateKey(replicatedSession.key());
    boolean newer = other != null && other.lastAccessMs() > replicatedSession.lastAccessMs();
    if (newer || !checkSendable(PairEncoder.refusal(session))) {
      return;
    }
    detectListenerWithMultipleServices(session.key());
    sentScopes.add(session.key().scope());
    PairEncoder.session(session, bufferWithSpaceForOneFrame());
    counters.frames.incrementAndGet();
  }

  /**
   * Notes in the statistics when sessions of two Pound services on the same listener are sent. A
   * legacy backup (the old C++ ssyncd) keeps only the service that appeared last, so it loses the
   * other service's sessions.
   */
  private void detectListenerWithMultipleServices(HttpKey key) {
    Long before = serviceOf.putIfAbsent(key.farm() + "/" + key.listener(), key.service());
    if (before != null && before != key.service()) {
      counters.multipleServicesSent = true;
    }
  }

  private void sendPut(RecentEntry entry) throws IOException, InterruptedException {
    if (!checkSendable(PairEncoder.refusal(entry.key()))) {
      return;
    }
    long[] jiffies;
    try {
      jiffies = stamps.of(entry);
    } catch (IOException e) {
      counters.notSent.incrementAndGet("no-jiffies");
      return;
    }
    sentScopes.add(entry.key().scope());
    PairEncoder.entry(entry.key(), entry.ttl(), jiffies, bufferWithSpaceForOneFrame());
    counters.frames.incrementAndGet();
  }

  void sendMutation(Mutation mutation) throws IOException, InterruptedException {
    if (mutation instanceof Mutation.Put put) {
      sendPut(put.session());
    } else if (mutation instanceof Mutation.Delete delete) {
      sendDelete(delete.key());
    } else {
      sendClearFrame(mutation.scope());
    }
  }

  private void sendDelete(SessionKey key) throws IOException {
    if (key instanceof HttpKey http) {
      sendDelete(http);
    } else if (key instanceof RecentKey recent && checkSendable(PairEncoder.refusal(recent))) {
      PairEncoder.entryGone(recent, bufferWithSpaceForOneFrame());
      counters.frames.incrementAndGet();
    }
  }

  private void sendDelete(HttpKey replicatedKey) throws IOException {
    HttpKey key = indexMapper.translateToLocalPoundPositions(replicatedKey);
    if (key == null) {
      counters.notSent.incrementAndGet(REASON_NO_LOCAL_BACKEND);
      return;
    }
    HttpSession other = indexMapper.findSessionByAlternateKey(replicatedKey);
    if (other != null) {
      // A session can be replicated under two keys: one with its service's stable ID, and one with
      // the service's position in pound.cfg. The record under the other key still exists, so send
      // that record instead of the deletion.
      sendPut(other);
    } else if (checkSendable(PairEncoder.refusal(key))) {
      PairEncoder.sessionGone(key, bufferWithSpaceForOneFrame());
      counters.frames.incrementAndGet();
    }
  }

  void sendClearOperation(Entry.Operation.Clear clear) throws IOException {
    for (Scope scope : Set.copyOf(sentScopes)) {
      if (scope.kind() == clear.kind() && (clear.scope() == null || scope.equals(clear.scope()))) {
        sendClearFrame(scope);
      }
    }
  }

  private void sendClearFrame(Scope scope) throws IOException {
    if (sentScopes.remove(scope)) {
      if (scope.kind() == Kind.HTTP) {
        PairEncoder.farmCleared(scope.name(), bufferWithSpaceForOneFrame());
      } else {
        PairEncoder.tableFlushed(scope.name(), bufferWithSpaceForOneFrame());
      }
      counters.frames.incrementAndGet();
    }
  }

  private boolean checkSendable(Optional<String> unsendableReason) {
    unsendableReason.ifPresent(counters.notSent::incrementAndGet);
    return unsendableReason.isEmpty();
  }

  private ByteBuffer bufferWithSpaceForOneFrame() throws IOException {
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
