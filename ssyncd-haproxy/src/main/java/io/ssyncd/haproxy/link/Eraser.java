package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.admin.TableCommands;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.session.OpaqueKey;
import java.io.IOException;
import java.util.Collections;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Carries out the {@link Erasures} with {@code clear table}, because the peers protocol cannot
 * delete. An entry that is in use is blanked, and deleted later. So is one that the admin socket
 * cannot delete, but only if the mirror had it, because blanking would otherwise create it. Runs on
 * a thread of its own.
 */
final class Eraser implements Runnable {
  private static final Logger log = LoggerFactory.getLogger(Eraser.class);

  private final PeerConnection connection;
  private final LocalTables tables;
  private final Erasures erasures;

  private Eraser(PeerConnection connection) {
    this.connection = connection;
    this.tables = connection.session.tables;
    this.erasures = tables.member.erasures;
  }

  /** Needs the connection's lock. */
  static void startIfDue(PeerConnection connection) {
    MemberState member = connection.session.tables.member;
    if (member.erasures.hasWork()
        && connection.session.isReady()
        && member.erasing.compareAndSet(false, true)) {
      member.runtime.start("ssyncd-haproxy-erase", new Eraser(connection));
    }
    connection.session.tables.out.expiredSessions.startIfDue(connection);
  }

  @Override
  public void run() {
    try {
      while (erasures.hasWork()) {
        eraseBatch();
      }
    } catch (IOException e) {
      log.debug("The next connection to HAProxy continues the deletions: {}", e.toString());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      erasures.abort();
      tables.member.erasing.set(false);
      tables.member.wakeLink();
    }
  }

  private void eraseBatch() throws IOException, InterruptedException {
    Map<OpaqueKey, Erasures.Erasure> batch = erasures.start();
    List<OpaqueKey> keys = batch.keySet().stream().filter(this::fitsItsTable).toList();
    awaitEarlierWrites(keys);
    List<TableCommands.Removal> results = clear(keys);
    Set<OpaqueKey> blanked = new LinkedHashSet<>();
    Set<OpaqueKey> gone = new HashSet<>(batch.keySet());
    connection.lock.lock();
    try {
      for (int i = 0; i < keys.size(); i++) {
        OpaqueKey key = keys.get(i);
        Erasures.Reason reason = Objects.requireNonNull(batch.get(key)).reason();
        boolean inUse = results.get(i) == TableCommands.Removal.IN_USE;
        boolean held =
            inUse
                ? reason != Erasures.Reason.EXPIRED
                : results.get(i) == TableCommands.Removal.REFUSED
                    && reason == Erasures.Reason.DELETED;
        connection.await(tables.out.encoder::hasSpace);
        // The purge has already zeroed the entry of a summed table.
        if (held && tables.layout(key.scope()) != null && tables.get(key) == null) {
          tables.out.blank(key);
          if (inUse) {
            blanked.add(key);
          }
        }
        if (inUse) {
          gone.remove(key);
        }
      }
      // An update that HAProxy sent before the deletion must not look like a new entry.
      long barrier = tables.out.sendBarrier();
      connection.await(() -> tables.out.hasPassed(barrier));
      for (OpaqueKey key : keys) {
        connection.await(tables.out.encoder::hasSpace);
        if (gone.contains(key) || blanked.contains(key)) {
          tables.out.rewriteIfMirrored(key);
        }
      }
      blanked.removeIf(key -> tables.get(key) != null);
      erasures.finish(blanked, gone);
    } finally {
      connection.lock.unlock();
      connection.wakeUp();
    }
  }

  /** The admin socket could overtake a write, which would then create the entry again. */
  private void awaitEarlierWrites(List<OpaqueKey> keys) throws IOException, InterruptedException {
    connection.lock.lock();
    try {
      if (!tables.isWritten() || keys.stream().anyMatch(tables.out.recentWrites::mayHaveCrossed)) {
        connection.await(tables.out.encoder::hasSpace);
        long barrier = tables.out.sendBarrier();
        connection.await(() -> tables.out.hasPassed(barrier));
      }
    } finally {
      connection.lock.unlock();
    }
  }

  /** HAProxy would truncate or convert any other key, and then delete another client's entry. */
  private boolean fitsItsTable(OpaqueKey key) {
    TableLayout layout = tables.anyLayout(key.scope());
    return layout != null && layout.accepts(StickEntry.blank(key, layout, 0));
  }

  private List<TableCommands.Removal> clear(List<OpaqueKey> keys) throws InterruptedException {
    MemberState member = tables.member;
    try (AdminSocket admin =
        AdminSocket.open(member.runtime, member.config.connector(), member.config.adminSocket())) {
      return TableCommands.clear(admin, admin.findConnectedSection().name(), keys);
    } catch (IOException e) {
      // The readiness check reports a lasting failure.
      log.debug("Entries are only blanked, because the admin socket failed: {}", e.toString());
      return Collections.nCopies(keys.size(), TableCommands.Removal.REFUSED);
    }
  }
}
