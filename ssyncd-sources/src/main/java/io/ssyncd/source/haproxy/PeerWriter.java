package io.ssyncd.source.haproxy;

import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import java.io.IOException;
import java.util.Iterator;
import org.jspecify.annotations.Nullable;

/**
 * Exclusive access to HAProxy's tables for one write. It holds the connection's lock, except while
 * it waits or {@linkplain #yieldToLink yields}, so a lookup and the following {@link #put} are
 * atomic. Confined to the thread that opened it.
 */
public final class PeerWriter implements AutoCloseable {
  private final PeerConnection connection;
  private final PeerSession session;

  private PeerWriter(PeerConnection connection) {
    this.connection = connection;
    this.session = connection.session;
  }

  /** Waits until the connection is ready and no full read is running. */
  static PeerWriter open(PeerConnection connection) throws IOException, InterruptedException {
    PeerWriter writer = new PeerWriter(connection);
    connection.lock.lockInterruptibly();
    try {
      connection.await(connection.session::isReady);
      connection.writing = true;
      writer.awaitEndOfRead();
      return writer;
    } catch (IOException | InterruptedException e) {
      writer.close();
      throw e;
    }
  }

  public LocalTables tables() {
    return session.tables;
  }

  public @Nullable LocalEntry get(OpaqueKey key) {
    return tables().get(key);
  }

  /** Returns the keys that a local table has now. */
  public Iterator<OpaqueKey> keys(Scope scope) {
    return tables().mirror(scope).keys();
  }

  /**
   * Sends an entry that has the local table's layout.
   *
   * @param nowMs the current time, from which the entry's remaining lifetime is calculated
   */
  public void put(StickEntry entry, long nowMs) throws IOException, InterruptedException {
    TableMirror mirror = tables().mirror(entry.key().scope());
    if (entry.layout().storesServer && entry.server().length() == 0) {
      LocalEntry before = mirror.get(entry.key());
      if (before != null && before.entry().server().length() > 0) {
        // An update without a server would leave the previous server in place.
        session.encoder.blank(mirror.definition, entry.key());
      }
    }
    int expireMs = entry.layout().expireMs();
    long lifetimeMs = Math.min(expireMs, Math.max(1, entry.usedMs() + expireMs - nowMs));
    session.encoder.update(mirror.definition, entry, (int) lifetimeMs, nowMs);
    tables().put(mirror, new LocalEntry(entry, LocalEntry.Origin.SENT));
    afterChange(entry.key());
  }

  /** Blanks an entry, and returns whether HAProxy had it. */
  public boolean erase(OpaqueKey key) throws IOException, InterruptedException {
    LocalEntry local = get(key);
    if (local == null || !local.isErasable()) {
      return false;
    }
    session.encoder.blank(tables().mirror(key.scope()).definition, key);
    tables().remove(key);
    afterChange(key);
    return true;
  }

  private void afterChange(OpaqueKey key) throws IOException, InterruptedException {
    connection.publisher.discardDeferred(key);
    if (!session.encoder.hasSpace()) {
      connection.await(session.encoder::hasSpace);
    }
  }

  /** Lets the link handle live updates and heartbeats. Call every few milliseconds. */
  public void yieldToLink() throws InterruptedException {
    connection.lock.unlock();
    connection.lock.lock();
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
  }

  /** Waits until HAProxy has processed all changes. A full table may still have dropped some. */
  public void flush() throws IOException, InterruptedException {
    long barrier = session.sendBarrier();
    connection.await(() -> session.hasPassed(barrier));
  }

  /** Reads all entries from HAProxy, without deleting missing ones from the cluster. */
  public void readAll() throws IOException, InterruptedException {
    session.startRead(/* mayDelete= */ false);
    awaitEndOfRead();
  }

  /** Runs the periodic read now. On the leader, missing entries count as deleted. */
  public void refresh() throws IOException, InterruptedException {
    session.startRead(/* mayDelete= */ true);
    awaitEndOfRead();
  }

  /** Like {@link #refresh}, but also lists expired entries, which HAProxy 2.6 and 3.0 still use. */
  public void refreshIncludingExpired() throws IOException, InterruptedException {
    tables().keepsExpired = true;
    try {
      refresh();
    } finally {
      tables().keepsExpired = false;
    }
  }

  private void awaitEndOfRead() throws IOException, InterruptedException {
    connection.await(() -> !session.isReading() && session.encoder.hasSpace());
  }

  @Override
  public void close() {
    connection.writing = false;
    connection.lock.unlock();
    connection.wakeUp();
  }
}
