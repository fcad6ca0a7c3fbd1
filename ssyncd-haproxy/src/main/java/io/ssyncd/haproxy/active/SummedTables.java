package io.ssyncd.haproxy.active;

import io.ssyncd.haproxy.peers.PeerEncoder;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.TableDefinition;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The summed tables of one HAProxy process. Copies their entries into this balancer's shares,
 * refills them after a restart or a reboot, and writes the other balancers' sums to {@code
 * NAME.others}. Does no I/O. {@link #scopes}, {@link #isFilled} and the queries about one scope are
 * thread-safe. The other methods need the connection's lock.
 *
 * <p>Requests in the first milliseconds of a new process can be lost. The rates of a balancer that
 * has left reach 0 within two periods, and its counters when they expire. After {@code clear
 * table}, this balancer's shares are withdrawn by the next periodic read or key scan.
 */
public final class SummedTables {
  private static final long TRACKED_WARNING_MS = 60_000;
  private static final int KEYS_PER_PAUSE = 1024;

  /** After a longer interruption, the new process may not be the old one's direct successor. */
  public static final long MAX_RELOAD_GAP_MS = 4000;

  private final HaproxyConfig config;
  private final CounterStore store;
  private final CounterExchange exchange;

  /** The tables that HAProxy counts in. */
  private final Map<Scope, TableDefinition> counted = new ConcurrentHashMap<>();

  /** The tables for the sums, by the scope of the table that HAProxy counts in. */
  private final Map<Scope, TableDefinition> others = new ConcurrentHashMap<>();

  /** When HAProxy last changed each table of sums itself. */
  private final Map<Scope, Long> trackedMs = new ConcurrentHashMap<>();

  /** The time of each table's clear that {@link #withdrawClearedEntries} has completed. */
  private final Map<Scope, Long> handledClearMs = new HashMap<>();

  /** The lowest {@linkplain CounterStore mark} of this connection. */
  private final int firstRead;

  /** Whether the previous process had all counts until just before this connection. */
  private final boolean followsFilledProcess;

  /** The earliest last use of any entry that HAProxy has shown. Guarded by the store's monitor. */
  private long oldestUseMs = Long.MAX_VALUE;

  private long lastWriteMs;
  private int read;
  private int entriesShown;
  private boolean started;
  private final Deque<Iterator<OpaqueKey>> keysToRestore = new ArrayDeque<>();
  private volatile boolean filled;

  public SummedTables(
      HaproxyConfig config,
      CounterStore store,
      CounterExchange exchange,
      @Nullable SummedTables predecessor) {
    this.config = config;
    this.store = store;
    this.exchange = exchange;
    this.firstRead = predecessor == null ? 1 : predecessor.read + 1;
    this.read = firstRead;
    this.followsFilledProcess =
        predecessor != null
            && predecessor.filled
            && config.nowMs() - predecessor.lastWriteMs <= MAX_RELOAD_GAP_MS;
  }

  public void define(TableDefinition table) {
    String name = table.scope().name();
    if (config.holdsSums(name)) {
      others.put(new Scope(table.scope().kind(), HaproxyConfig.summedTableOf(name)), table);
    } else if (config.isSummed(name)) {
      counted.put(table.scope(), table);
      // Without an expiry time, the shares of departed clients and balancers would stay forever.
      if (table.layout().expireMs() != 0 && counted.size() <= CounterExchange.MAX_TABLES) {
        CounterShare unused = store.define(CounterStore.SELF, table.scope(), table.layout());
      }
    }
  }

  /** Returns the summed tables that HAProxy shares with ssyncd. */
  public Set<Scope> scopes() {
    return Collections.unmodifiableSet(counted.keySet());
  }

  public @Nullable TableLayout layout(Scope summed) {
    TableDefinition table = counted.get(summed);
    return table == null ? null : table.layout();
  }

  /** Returns the layout of the table's {@code NAME.others}, or null if HAProxy shares none. */
  public @Nullable TableLayout layoutOfSums(Scope summed) {
    TableDefinition table = others.get(summed);
    return table == null ? null : table.layout();
  }

  /**
   * Returns whether HAProxy itself has changed the table's {@code NAME.others} in the last minute.
   */
  public boolean areSumsTracked(Scope summed) {
    return config.nowMs() - trackedMs.getOrDefault(summed, 0L) < TRACKED_WARNING_MS;
  }

  /** Returns whether this process has received its earlier counts and the known sums. */
  public boolean isFilled() {
    return filled;
  }

  /** Returns roughly how many entries a full read of these tables would return. */
  public int size() {
    return store.size();
  }

  /** Returns roughly how many entries a key scan lists, which omits the tables of sums. */
  public int ownSize() {
    synchronized (store) {
      return store.shares(CounterStore.SELF::equals).stream().mapToInt(CounterShare::size).sum();
    }
  }

  /**
   * Reports how long the process has run. Thread-safe.
   *
   * @param inherited whether it has received all entries of its predecessor
   */
  public void onUptime(Duration uptime, boolean inherited) {
    long startMs = config.nowMs() - uptime.toMillis();
    synchronized (store) {
      exchange.recovery.onTablesKeptSince(inherited ? Math.min(startMs, oldestUseMs) : startMs);
    }
  }

  /** Call at the start of each full read and each key scan. */
  public void onReadStarted() {
    read++;
  }

  /** Records that a key scan has listed the key. */
  public void markAsSeen(OpaqueKey key) {
    synchronized (store) {
      CounterShare share = ownShare(key.scope());
      if (share != null) {
        share.setMark(key, read);
      }
    }
  }

  /**
   * Handles an entry of any table that is not replicated.
   *
   * @param used whether HAProxy reports a new use, as opposed to repeating or listing the entry
   */
  public void onEntry(StickEntry entry, boolean used) {
    OpaqueKey key = entry.key();
    synchronized (store) {
      CounterShare share = counted.containsKey(key.scope()) ? ownShare(key.scope()) : null;
      if (share != null) {
        onOwnEntry(share, entry.withServerOf(null), used);
      } else if (used && config.holdsSums(key.scopeName())) {
        Scope summed = new Scope(key.kind(), HaproxyConfig.summedTableOf(key.scopeName()));
        trackedMs.put(summed, config.nowMs());
        store.changedSums.add(new OpaqueKey(summed, key.key()));
      }
    }
  }

  private @Nullable CounterShare ownShare(Scope scope) {
    CounterShare share = store.ownShare(scope);
    return share != null && share.layout.equals(layout(scope)) ? share : null;
  }

  private void onOwnEntry(CounterShare share, StickEntry entry, boolean used) {
    long nowMs = config.nowMs();
    oldestUseMs = entry.isBlank() ? oldestUseMs : Math.min(oldestUseMs, entry.usedMs());
    StickEntry known = used && filled ? null : share.get(entry.key());
    StickEntry next = entry;
    int mark = read;
    if (known != null && !filled && share.mark(entry.key()) < firstRead) {
      // A new process may have started at 0. Adding would count twice if it inherited the entry.
      next = entry.mergeWith(known, Math.max(entry.usedMs(), known.usedMs()));
      mark = next.hasSameDataAs(entry) ? read : 0;
      entriesShown += mark == read ? 1 : 0;
    }
    boolean changed = used || known == null || !next.hasSameDataAs(known);
    int keysBefore = share.size();
    if (store.put(share, changed || known == null ? next : known, mark, nowMs) && changed) {
      exchange.onOwnChange(entry.key(), /* repeatedUse= */ share.size() == keysBefore);
    }
  }

  /** Returns whether the current read lacks an entry that is not about to expire. */
  public boolean hasMissingEntries() {
    long soonMs = config.nowMs() + LocalEntry.TIME_TOLERANCE_MS;
    AtomicBoolean missing = new AtomicBoolean();
    forEachUnseen(
        (share, key) -> {
          StickEntry entry = missing.get() ? null : share.get(key);
          if (entry != null && !entry.isExpiredAt(soonMs)) {
            missing.set(true);
          }
        });
    return missing.get();
  }

  /**
   * Withdraws the entries that HAProxy has evicted, or that {@code clear table} has removed. Call
   * after a key scan, or after the second pass of a read.
   */
  public void withdrawMissingEntries() {
    int sizeBefore = hasMissingEntries() ? ownSize() : 0;
    forEachUnseen(
        (share, key) -> {
          store.withdraw(share, key);
          exchange.onOwnRemoval(key);
        });
    if (2 * ownSize() < sizeBefore) {
      // A reset must also end the counts from before this host's last reboot.
      exchange.onOwnSharesComplete();
    }
  }

  /** Releases the store's monitor after each key, because the other members' requests need it. */
  private void forEachUnseen(BiConsumer<CounterShare, OpaqueKey> visitor) {
    for (Scope scope : filled ? scopes() : Set.<Scope>of()) {
      CounterShare share = ownShare(scope);
      if (share == null) {
        continue;
      }
      Iterator<OpaqueKey> keys;
      synchronized (store) {
        keys = share.keysMarkedBelow(read);
      }
      while (keys.hasNext()) {
        synchronized (store) {
          visitor.accept(share, keys.next());
        }
      }
    }
  }

  /**
   * Encodes the pending entries for which there is space. Call only after a reload's transfer,
   * which would overwrite them.
   *
   * @param transferComplete whether the process has received all entries of its predecessor
   * @return whether entries remain
   */
  public boolean write(PeerEncoder to, boolean startedEmpty, boolean transferComplete) {
    long nowMs = config.nowMs();
    lastWriteMs = nowMs;
    synchronized (store) {
      if (!started) {
        start(startedEmpty, transferComplete);
      }
      while (to.hasSpace() && !keysToRestore.isEmpty()) {
        if (keysToRestore.element().hasNext()) {
          restore(keysToRestore.element().next(), to, nowMs);
        } else {
          keysToRestore.remove();
        }
      }
      for (StickEntry entry;
          to.hasSpace() && (entry = exchange.recovery.pollOwnEntry()) != null; ) {
        recover(entry, to, nowMs);
      }
      for (OpaqueKey key; to.hasSpace() && (key = store.changedSums.poll()) != null; ) {
        writeSum(key, to, nowMs);
      }
      filled = filled || (keysToRestore.isEmpty() && !store.changedSums.isInPass());
      return !filled || !store.changedSums.isEmpty() || !to.hasSpace();
    }
  }

  private void start(boolean startedEmpty, boolean transferComplete) {
    started = true;
    exchange.recovery.onHaproxyRead(startedEmpty);
    store.retainOwnShares(scope -> ownShare(scope) != null);
    store.changedSums.addAll();
    List<CounterShare> shares = store.shares(CounterStore.SELF::equals);
    // After an ordinary reload, only evicted entries are missing. They would evict others in turn.
    if (startedEmpty || entriesShown < ownSize() / 2.0) {
      // What a complete transfer lacks was cleared before the reload, unless the layout has
      // changed.
      int limit = transferComplete && followsFilledProcess ? 1 : firstRead;
      shares.forEach(share -> keysToRestore.add(share.keysMarkedBelow(limit)));
    }
  }

  private void restore(OpaqueKey key, PeerEncoder to, long nowMs) {
    CounterShare share = ownShare(key.scope());
    TableDefinition table = counted.get(key.scope());
    StickEntry entry = share == null || share.mark(key) >= firstRead ? null : share.get(key);
    if (share != null && table != null && entry != null && !entry.isExpiredAt(nowMs)) {
      to.replace(table, null, entry, nowMs);
      store.put(share, entry, read, nowMs);
    }
  }

  /** Gives HAProxy an entry that this balancer counted before its host rebooted or was replaced. */
  private void recover(StickEntry earlier, PeerEncoder to, long nowMs) {
    CounterShare share = ownShare(earlier.key().scope());
    TableDefinition table = counted.get(earlier.key().scope());
    if (share == null || table == null) {
      return;
    }
    StickEntry entry = share.raisedBy(earlier, nowMs);
    if (entry != null) {
      to.replace(table, null, entry, nowMs);
      if (store.put(share, entry, read, nowMs)) {
        exchange.onOwnChange(entry.key(), /* repeatedUse= */ false);
      }
    }
  }

  private void writeSum(OpaqueKey key, PeerEncoder to, long nowMs) {
    TableDefinition table = others.get(key.scope());
    if (table == null) {
      return;
    }
    List<StickEntry> shares = store.othersEntries(key, nowMs);
    StickEntry sum = CounterSum.of(key, table.layout(), shares, nowMs);
    if (!table.layout().accepts(sum)) {
      // The tables' keys differ, which raises a warning.
      return;
    }
    if (shares.isEmpty()) {
      to.blank(table, key);
    } else {
      to.replace(table, null, sum, nowMs);
    }
  }

  /** Lets the connection send what is encoded. It may release the connection's lock. */
  public interface Pause {
    void run() throws IOException, InterruptedException;
  }

  /**
   * Zeroes and withdraws this balancer's entries that were last used before a clear. HAProxy still
   * has them if the daemon was down at that time. Call after a full read.
   */
  public void withdrawClearedEntries(Scope scope, long clearedMs, PeerEncoder to, Pause pause)
      throws IOException, InterruptedException {
    TableDefinition table = counted.get(scope);
    CounterShare share = ownShare(scope);
    if (table == null || share == null || handledClearMs.getOrDefault(scope, 0L) >= clearedMs) {
      return;
    }
    Iterator<OpaqueKey> keys;
    synchronized (store) {
      keys = share.keys();
    }
    for (int steps = 1; keys.hasNext(); steps++) {
      synchronized (store) {
        OpaqueKey key = keys.next();
        StickEntry entry = share.get(key);
        if (entry != null && entry.usedMs() <= clearedMs) {
          to.blank(table, key);
          store.withdraw(share, key);
          exchange.onOwnRemoval(key);
        }
      }
      if (!to.hasSpace() || steps % KEYS_PER_PAUSE == 0) {
        pause.run();
      }
    }
    handledClearMs.put(scope, clearedMs);
  }

  /** Zeroes a key's count and sum, and returns whether any balancer had counted it. */
  public boolean reset(OpaqueKey key, PeerEncoder to) {
    TableDefinition table = counted.get(key.scope());
    synchronized (store) {
      CounterShare share = ownShare(key.scope());
      if (table != null && share != null && share.mark(key) >= 0) {
        to.blank(table, key);
      }
      boolean known = exchange.reset(key);
      if (known) {
        // The caller waits until HAProxy has the new sum.
        writeSum(key, to, config.nowMs());
      }
      return known;
    }
  }
}
