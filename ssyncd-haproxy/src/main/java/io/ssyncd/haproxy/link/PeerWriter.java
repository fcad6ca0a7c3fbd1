package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.admin.TableCommands;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.reconcile.Action;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Exclusive access to HAProxy's tables for one write. It holds the connection's lock, except while
 * it waits or {@linkplain #yieldToLink yields}, so a lookup and the following {@link #put} are
 * atomic. Confined to the thread that opened it.
 *
 * <p>A writer from {@link #tryOpen} throws an {@link IOException} wherever it would have to wait.
 * The mirrors stay correct, so another writer can repeat the write.
 */
public final class PeerWriter implements AutoCloseable {
  private static final long RECENT_READ_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

  private static final Duration BASES_TIMEOUT = Duration.ofSeconds(10);

  private final PeerConnection connection;
  private final PeerSession session;
  private final boolean mayBlock;

  /** HAProxy has closed the connection, for example because it is reloading. */
  public static final class ConnectionClosedException extends IOException {
    private static final long serialVersionUID = 1;

    ConnectionClosedException(String message) {
      super(message);
    }
  }

  private PeerWriter(PeerConnection connection, boolean mayBlock) {
    this.mayBlock = mayBlock;
    this.connection = connection;
    this.session = connection.session;
  }

  /**
   * Waits until the connection is ready and no other writer is open. A full read may be running.
   */
  static PeerWriter open(PeerConnection connection) throws IOException, InterruptedException {
    connection.lock.lockInterruptibly();
    try {
      connection.await(
          () ->
              connection.session.isReady()
                  && !connection.writing
                  && connection.session.encoder.hasSpace());
    } catch (IOException | InterruptedException e) {
      connection.lock.unlock();
      throw e;
    }

    connection.acknowledge();
    connection.writing = true;
    return new PeerWriter(connection, /* mayBlock= */ true);
  }

  /** Returns a writer that never blocks, or null if the connection cannot take a write at once. */
  static @Nullable PeerWriter tryOpen(PeerConnection connection) {
    if (!connection.lock.tryLock()) {
      return null;
    }

    if (connection.acceptsWriteAtOnce()) {
      return new PeerWriter(connection, /* mayBlock= */ false);
    }
    connection.lock.unlock();
    return null;
  }

  public boolean mayBlock() {
    return mayBlock;
  }

  /** Throws if this writer must not block. */
  public void requireMayBlock() throws IOException {
    if (!mayBlock) {
      throw new IOException("the write would have to wait");
    }
  }

  private void await(BooleanSupplier condition) throws IOException, InterruptedException {
    requireMayBlock();
    connection.await(condition);
  }

  public LocalTables tables() {
    return session.tables;
  }

  public @Nullable LocalEntry get(OpaqueKey key) {
    return tables().get(key);
  }

  /** Returns how many entries a local table had at the last read, plus those added since. */
  public int entryCount(Scope scope) {
    return tables().mirror(scope).size();
  }

  /**
   * Returns whether a table may have evicted entries that ssyncd still believes it to have. Shortly
   * after a read, evictions of up to 1% of the table are ignored, so that a burst of small writes
   * does not cause a full read each.
   */
  public boolean mayHaveEvicted(Scope scope) {
    int limit = tables().sizeLimit(scope);
    int excess = entryCount(scope) - limit;
    return excess > limit / 100
        || (excess >= 0
            && session.schedule.nanosSinceLastRead(connection.member.runtime.nanoTime())
                > RECENT_READ_NANOS);
  }

  /** Returns the keys that have uncommitted changes. */
  public List<OpaqueKey> pendingKeys() {
    return connection.member.proposer.pendingKeys();
  }

  /** Returns the keys that a local table has now. */
  public Iterator<OpaqueKey> keys(Scope scope) {
    return tables().mirror(scope).keys();
  }

  /**
   * Decides about a key, and proposes what the cluster lacks. The caller must {@link #put} or
   * {@link #erase} the entry.
   *
   * @param local the result of {@link #get}
   * @param record the key's record if HAProxy lacks the entry, or null to look it up
   * @param propose false if nothing may change
   */
  public Action reconcile(
      OpaqueKey key, @Nullable LocalEntry local, @Nullable StickEntry record, boolean propose) {
    return tables().reconciler.reconcile(key, local, record, propose);
  }

  /**
   * Sends an entry that has the local table's layout and server ID, or leaves it to the {@link
   * DeferredWrites}.
   *
   * @param before the result of {@link #get} for the entry's key
   * @param action the action that asks for the write
   */
  public void put(StickEntry entry, @Nullable LocalEntry before, Action action)
      throws IOException, InterruptedException {
    if (action.effect() == Action.Effect.WRITE
        && tables().out.deferred.defer(entry, before, /* wasDeferred= */ false)) {
      return;
    }
    tables().out.put(entry, before, EntryReconciler.originOfWrite(action, before));
    if (!session.encoder.hasSpace()) {
      connection.sendWhatFits();
      await(session.encoder::hasSpace);
    }
  }

  /** Has an entry deleted by the next {@link #flush}, and returns whether HAProxy had it. */
  public boolean erase(OpaqueKey key) {
    LocalEntry local = get(key);
    if (local != null) {
      tables().out.erase(local.entry());
    } else if (tables().anyLayout(key.scope()) != null) {
      connection.member.erasures.add(key, Erasures.Reason.PURGED_UNSEEN, 0);
    }
    return local != null && !(local.mayBeRemnant() && TableCommands.keyArgument(key) == null);
  }

  /** Zeroes a key of a summed table, and returns whether any balancer had counted it. */
  public boolean resetCounters(OpaqueKey key) throws IOException, InterruptedException {
    boolean counted = tables().summed().reset(key, session.encoder);
    await(session.encoder::hasSpace);
    return counted;
  }

  /** Zeroes the counts that a clear of a summed table has missed on this balancer. */
  public void resetClearedCounters(TableView state) throws IOException, InterruptedException {
    for (Scope scope : tables().summed().scopes()) {
      OptionalLong clearedMs = state.clearedOrPurgedAtMs(scope);
      if (clearedMs.isPresent()) {
        tables()
            .summed()
            .withdrawClearedEntries(
                scope,
                clearedMs.getAsLong(),
                session.encoder,
                () -> {
                  yieldToLink();
                  await(session.encoder::hasSpace);
                });
      }
    }
  }

  /** Lets the link handle live updates and heartbeats. Call every few milliseconds. */
  public void yieldToLink() throws IOException, InterruptedException {
    if (mayBlock) {
      // HAProxy need not wait for a full buffer while the write only compares entries.
      connection.sendWhatFits();
      runUnlocked(() -> true);
    }
  }

  /** A task for {@link #runUnlocked}. */
  @FunctionalInterface
  public interface BlockingTask {
    boolean run() throws InterruptedException;
  }

  /** Runs a task that may block and does not use this writer, while the link keeps working. */
  public boolean runUnlocked(BlockingTask task) throws IOException, InterruptedException {
    requireMayBlock();
    boolean result;
    connection.lock.unlock();
    try {
      result = task.run();
    } finally {
      connection.lock.lock();
    }
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
    connection.requireOpen();
    return result;
  }

  /**
   * Waits until HAProxy has processed all changes. A full table may still have dropped some. During
   * a full read, HAProxy processes changes but confirms nothing, so this method does not wait. A
   * writer that must not block only sends the changes, and the link's next barrier confirms them.
   */
  public void flush() throws IOException, InterruptedException {
    if (!mayBlock) {
      connection.sendAtOnce();
    } else if (!session.isReading()) {
      await(connection.member.erasures::isSettled);
      long barrier = tables().out.sendBarrier();
      await(() -> tables().out.hasPassed(barrier));
    }
  }

  /** Reads all entries from HAProxy. No loss that this read finds is deleted without a poll. */
  public void readAll() throws IOException, InterruptedException {
    read(/* periodic= */ false);
  }

  /** Runs the periodic read now. */
  public void refresh() throws IOException, InterruptedException {
    read(/* periodic= */ true);
  }

  /**
   * Waits for the previous daemon's records, if they are the bases. Call before the first write.
   */
  public void awaitBases() throws IOException, InterruptedException {
    CompletableFuture<?> loading = tables().ancestry.loading();
    if (loading != null && !loading.isDone() && !runUnlocked(() -> awaitDone(loading))) {
      throw new IOException("the Raft log has not been read yet");
    }
  }

  private boolean awaitDone(CompletableFuture<?> future) throws InterruptedException {
    try {
      connection.member.runtime.await(future, BASES_TIMEOUT);
      return true;
    } catch (ExecutionException | TimeoutException e) {
      return false;
    }
  }

  /**
   * Finds the entries that {@code clear table} removed before this connection. Call before the
   * first write, once the tables' sizes are set.
   *
   * @param transferComplete whether the admin socket shows a complete transfer
   */
  public void findEarlierLosses(boolean transferComplete) throws IOException, InterruptedException {
    awaitEndOfRead();
    LocalTables tables = tables();
    tables.ancestry.decide(transferComplete);
    tables.observer.expectation =
        tables.hasFullWriteStarted()
            ? Ancestry.Expectation.NONE
            : tables.ancestry.expectMissingEntries();
    try {
      if (tables.observer.expectation != Ancestry.Expectation.NONE) {
        refresh();
      }
    } finally {
      tables.observer.expectation = Ancestry.Expectation.NONE;
    }
  }

  private void read(boolean periodic) throws IOException, InterruptedException {
    awaitEndOfRead();
    session.startRead(periodic);
    awaitEndOfRead();
  }

  /** Like {@link #refresh}, but also lists expired entries, which HAProxy 2.6 and 3.0 still use. */
  public void refreshIncludingExpired() throws IOException, InterruptedException {
    tables().observer.keepsExpired = true;
    try {
      refresh();
    } finally {
      tables().observer.keepsExpired = false;
    }
  }

  /** Waits for a running full read, after which the mirrors are current. */
  public void awaitEndOfRead() throws IOException, InterruptedException {
    await(() -> !session.isReading() && session.encoder.hasSpace());
  }

  @Override
  public void close() {
    connection.writing = false;
    tables().onWriterClosed();
    boolean linkHasWork = mayBlock || session.encoder.pending().position() > 0;
    connection.lock.unlock();
    if (linkHasWork) {
      connection.wakeUp();
    }
  }
}
