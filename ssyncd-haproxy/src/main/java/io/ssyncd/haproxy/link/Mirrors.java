package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.peers.PeerProtocol;
import io.ssyncd.haproxy.peers.TableDefinition;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.haproxy.table.TableMirror;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.Collections;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * ssyncd's copy of one HAProxy process's replicated tables, within its bounds. Changes and lookups
 * of entries need the connection's lock.
 */
final class Mirrors {
  private final LocalTables tables;
  private final HaproxyConfig config;
  private final ByteBuffer scratch = ByteBuffer.allocate(PeerProtocol.MAX_MESSAGE_BYTES);
  private final Map<Scope, TableMirror> byTable = new ConcurrentHashMap<>();
  private final Set<String> sharedNames = ConcurrentHashMap.newKeySet();

  /** The number of the last full read during or after which a table had an oversized key. */
  private final Map<Scope, Long> oversizedKeys = new ConcurrentHashMap<>();

  private final AtomicInteger size = new AtomicInteger();
  private boolean overflowedSinceRead;
  private volatile boolean overflowed;

  Mirrors(LocalTables tables) {
    this.tables = tables;
    this.config = tables.member.config;
  }

  /** Returns false if the table is not replicated. */
  boolean define(TableDefinition table) {
    if (!sharedNames.add(table.scope().name())) {
      throw new IllegalArgumentException("two tables are named " + table.scope().name());
    }
    if (!config.isReplicated(table.scope().name())) {
      return false;
    }
    TableMirror mirror = new TableMirror(table, scratch);
    // The entries that the process already has may come from a transfer.
    mirror.lateArrivalMs = config.nowMs();
    mirror.veryLateArrivalMs = mirror.lateArrivalMs;
    byTable.put(table.scope(), mirror);
    return true;
  }

  SortedSet<String> sharedNames() {
    return new TreeSet<>(sharedNames);
  }

  Set<Scope> scopes() {
    return Collections.unmodifiableSet(byTable.keySet());
  }

  Collection<TableMirror> all() {
    return byTable.values();
  }

  @Nullable TableMirror find(Scope scope) {
    return byTable.get(scope);
  }

  TableMirror of(Scope scope) {
    return Objects.requireNonNull(byTable.get(scope));
  }

  int size() {
    return size.get();
  }

  boolean hasOversizedKeys(Scope scope) {
    return oversizedKeys.containsKey(scope);
  }

  void onOversizedKey(Scope scope) {
    oversizedKeys.put(scope, tables.checks.number());
  }

  /** Returns whether HAProxy has more entries than {@link HaproxyConfig#maxMirroredEntries}. */
  boolean hasOverflowed() {
    return overflowed;
  }

  /** Returns whether HAProxy may have entries in the table that the mirror cannot hold. */
  boolean isIncomplete(Scope scope) {
    return overflowed || overflowedSinceRead || hasOversizedKeys(scope);
  }

  /** Returns whether an early full read should drop the expired entries. */
  boolean isNearlyFull() {
    return size() > config.maxMirroredEntries() * 0.75;
  }

  void put(TableMirror mirror, LocalEntry local) {
    // The table that has filled the mirrors must not keep the others out.
    if (size() >= config.maxMirroredEntries()
        && mirror.size() >= config.maxMirroredEntries() / byTable.size()
        && mirror.get(local.entry().key()) == null) {
      overflowedSinceRead = true;
      return;
    }
    int before = mirror.size();
    mirror.put(local);
    if (mirror.size() > before) {
      size.incrementAndGet();
      boolean refilling = tables.isFullWriteRunning();
      if (tables.isWritten() && !refilling) {
        mirror.turnover.onNewKey(tables.sizeLimit(mirror.definition.scope()), config.nowMs());
      }
      tables.evictions.findSurplus(mirror, refilling).forEach(tables.observer::onEvicted);
    }
  }

  void remove(OpaqueKey key) {
    tables.checks.unmirrored.add(key);
    drop(key);
  }

  /** Removes an entry without adding it to the {@link UnmirroredKeys}. */
  void drop(OpaqueKey key) {
    TableMirror mirror = of(key.scope());
    int before = mirror.size();
    mirror.remove(key);
    size.addAndGet(mirror.size() - before);
  }

  void onReadStarted() {
    overflowedSinceRead = false;
  }

  void onReadCompleted() {
    overflowed = overflowedSinceRead;
    oversizedKeys.values().removeIf(lastSeen -> lastSeen < tables.checks.number());
  }
}
