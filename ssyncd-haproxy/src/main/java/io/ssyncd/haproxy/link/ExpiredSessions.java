package io.ssyncd.haproxy.link;

import com.google.common.collect.Lists;
import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.admin.TableCommands;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.haproxy.table.PackedKeyMap;
import io.ssyncd.session.OpaqueKey;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deletes the expired sticky sessions that one HAProxy process still uses. Guarded by the
 * connection's lock.
 *
 * <p>Before 3.4, HAProxy puts a peer's new entry into its expiry tree with a whole {@code expire},
 * and applies the update's shorter lifetime only afterwards. Lookups ignore that lifetime, and no
 * message moves an entry forward in the tree. Only {@code clear table} ends such an entry in time.
 *
 * <p>An entry is deleted only if HAProxy has just shown it as expired. If a client's use crosses
 * the deletion, the entry is written again.
 *
 * <p>Unlike the {@link Erasures}, these deletions are not urgent, and no write, mark or ban waits
 * for them. They end with the connection, because the next one's first read finds them again.
 */
final class ExpiredSessions {
  private static final Logger log = LoggerFactory.getLogger(ExpiredSessions.class);

  /** With two ticks a second, a million entries that expire together take four minutes. */
  private static final int KEYS_PER_TICK = 2048;

  /** Keeps the time between an entry's lookup and its deletion at about a millisecond. */
  private static final int KEYS_PER_LOOKUP = 128;

  /** A slow write makes an entry expire this much later than the mirror assumes, at most. */
  private static final long MAX_EARLY_MS = 5000;

  private final LocalTables tables;

  /** Holds at most as many keys as the mirrors. Further entries stay until HAProxy removes them. */
  private final PackedKeyMap queued = new PackedKeyMap();

  private boolean due;
  private boolean running;

  ExpiredSessions(LocalTables tables) {
    this.tables = tables;
  }

  /** Moves a key from the mirror to the queue, unless the mirror knows of a later use. */
  void add(OpaqueKey key) {
    LocalEntry local = tables.get(key);
    long soonMs = tables.member.config.nowMs() + LocalEntry.TIME_TOLERANCE_MS;
    if ((local == null || local.entry().isExpiredAt(soonMs))
        && queued.size() < tables.member.config.maxMirroredEntries()
        && TableCommands.keyArgument(key) != null) {
      tables.mirrors.remove(key);
      queued.put(key);
    }
  }

  /** Allows the next batch. */
  void onTick() {
    due = queued.size() > 0;
  }

  void startIfDue(PeerConnection connection) {
    if (due && !running) {
      due = false;
      running = true;
      tables.member.runtime.start("ssyncd-haproxy-expire", () -> run(connection));
    }
  }

  /** Runs on a thread of its own. */
  private void run(PeerConnection connection) {
    MemberState member = tables.member;
    try (AdminSocket admin =
        AdminSocket.open(member.runtime, member.config.connector(), member.config.adminSocket())) {
      String section = admin.findConnectedSection().name();
      List<OpaqueKey> cleared = new ArrayList<>();
      List<OpaqueKey> early = new ArrayList<>();
      try {
        for (List<OpaqueKey> keys : Lists.partition(takeBatch(connection), KEYS_PER_LOOKUP)) {
          List<Long> remainingMs = TableCommands.remainingMs(admin, section, keys);
          int first = cleared.size();
          for (int i = 0; i < keys.size(); i++) {
            if (remainingMs.get(i) == 0) {
              cleared.add(keys.get(i));
            } else if (remainingMs.get(i) > 0 && remainingMs.get(i) <= MAX_EARLY_MS) {
              early.add(keys.get(i));
            }
          }
          // An entry that is in use needs no retry, because its stream renews or removes it.
          var unused = TableCommands.clear(admin, section, cleared.subList(first, cleared.size()));
        }
      } finally {
        finish(connection, cleared, early);
      }
    } catch (IOException e) {
      // The readiness check reports a lasting failure.
      log.debug("Expired sessions could not be deleted: {}", e.toString());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      connection.lock.lock();
      try {
        running = false;
      } finally {
        connection.lock.unlock();
      }
    }
  }

  /**
   * Returns keys that were neither used nor written since they expired. Returns none during a read,
   * because HAProxy then holds back its updates, and a deletion drops an unsent one.
   */
  private List<OpaqueKey> takeBatch(PeerConnection connection) throws IOException {
    connection.lock.lock();
    try {
      connection.requireOpen();
      List<OpaqueKey> batch = new ArrayList<>();
      if (connection.session.isReading()) {
        return batch;
      }
      for (Iterator<OpaqueKey> keys : queued.keysByTable()) {
        while (keys.hasNext() && batch.size() < KEYS_PER_TICK) {
          batch.add(keys.next());
        }
      }
      batch.forEach(queued::remove);
      batch.removeIf(key -> tables.get(key) != null);
      return batch;
    } finally {
      connection.lock.unlock();
    }
  }

  private void finish(PeerConnection connection, List<OpaqueKey> cleared, List<OpaqueKey> early)
      throws IOException, InterruptedException {
    connection.lock.lock();
    try {
      connection.requireOpen();
      early.forEach(queued::put);
      long barrier = tables.out.sendBarrier();
      connection.await(() -> tables.out.hasPassed(barrier));
      for (OpaqueKey key : cleared) {
        connection.await(tables.out.encoder::hasSpace);
        tables.out.rewriteIfMirrored(key);
      }
    } finally {
      connection.lock.unlock();
      connection.wakeUp();
    }
  }
}
