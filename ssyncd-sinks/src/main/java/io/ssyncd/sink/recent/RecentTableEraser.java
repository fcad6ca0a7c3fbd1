package io.ssyncd.sink.recent;

import io.ssyncd.session.RecentKey;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.sink.ScopeFailures;
import io.ssyncd.source.recent.KernelTable;
import io.ssyncd.source.recent.KernelTables;
import io.ssyncd.source.recent.RecentAddress;
import io.ssyncd.source.recent.RecentRow;
import io.ssyncd.source.recent.TableFiles;
import io.ssyncd.source.recent.TablePolicy;
import io.ssyncd.table.Staleness;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedByInterruptException;
import java.nio.file.NoSuchFileException;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deletes rows from xt_recent tables at an operator's request, whether ssyncd or a packet added
 * them. A table that disappears in the meantime is logged and skipped. A failure in one table does
 * not stop the others from being processed. Thread-safe.
 */
final class RecentTableEraser {
  private static final Logger log = LoggerFactory.getLogger(RecentTableEraser.class);

  private final KernelTables tables;

  RecentTableEraser(KernelTables tables) {
    this.tables = tables;
  }

  /** An operation on an open, locked table that returns the number of deleted rows. */
  @FunctionalInterface
  private interface TableOperation {
    int apply(KernelTable table, TableFiles.Commands commands) throws IOException;
  }

  /**
   * Empties tables.
   *
   * @param existingTables the names of the existing tables
   * @param scopes the tables to empty, or an empty set for all
   * @param onCleared receives each table's name while the table's lock is still held
   * @return the number of deleted rows per table
   * @throws IOException if a table could not be emptied; thrown after all tables were tried
   */
  SortedMap<Scope, Integer> clear(
      Collection<String> existingTables, Set<Scope> scopes, Consumer<String> onCleared)
      throws IOException, InterruptedException {
    SortedMap<Scope, Integer> removedCounts = new TreeMap<>();
    ScopeFailures failures = new ScopeFailures("table", "emptied");
    for (String name : existingTables) {
      if (scopes.isEmpty() || scopes.contains(Scope.table(name))) {
        OptionalInt rows =
            runWithTableLocked(name, failures, (table, to) -> clearTable(table, to, onCleared));
        rows.ifPresent(count -> removedCounts.put(Scope.table(name), count));
      }
    }
    failures.throwIfAny();
    return removedCounts;
  }

  private int clearTable(
      KernelTable table, TableFiles.Commands commands, Consumer<String> onCleared)
      throws IOException {
    int rows = tables.read(table.name()).size();
    commands.write(ByteBuffer.wrap(new byte[] {'/', '\n'}));
    table.cleared();
    onCleared.accept(table.name());
    log.info("Cleared the xt_recent table {}: removed {} entries.", table.name(), rows);
    return rows;
  }

  /**
   * Deletes the rows with the given keys.
   *
   * @param existingTables the names of the existing tables
   * @param keys the entries' keys; keys of other tables are ignored
   * @return the number of deleted rows
   * @throws IOException if a deletion failed; thrown after all tables were tried
   */
  int deleteEntries(Collection<String> existingTables, Collection<SessionKey> keys)
      throws IOException, InterruptedException {
    SortedMap<String, Set<RecentAddress>> byTable = new TreeMap<>();
    for (SessionKey key : keys) {
      if (key instanceof RecentKey recent) {
        byTable
            .computeIfAbsent(recent.table(), unused -> new HashSet<>())
            .add(RecentAddress.of(recent.address()));
      }
    }
    byTable.keySet().retainAll(existingTables);
    int deletedCount = 0;
    ScopeFailures failures = new ScopeFailures("table", "purged");
    for (Map.Entry<String, Set<RecentAddress>> tableAddresses : byTable.entrySet()) {
      deletedCount +=
          runWithTableLocked(
                  tableAddresses.getKey(),
                  failures,
                  (table, to) ->
                      deleteRows(
                          table, to, row -> tableAddresses.getValue().contains(row.address())))
              .orElse(0);
    }
    failures.throwIfAny();
    return deletedCount;
  }

  /**
   * Deletes the restored rows whose entries the cluster lacks, and erases from the disk the
   * addresses of all rows that are gone.
   */
  void deleteRestoredLeftovers(TableView state) throws IOException, InterruptedException {
    ScopeFailures failures = new ScopeFailures("table", "purged");
    for (String name : tables.namesWithSavedRows()) {
      KernelTable table = tables.table(name);
      Predicate<RecentRow> leftover =
          row ->
              table.isRestored(row)
                  && Staleness.of(
                          state,
                          new RecentKey(name, row.address().toBytes()),
                          Staleness.Use.RESTORED)
                      .isLeftover();
      if (!tables.selects(name)
          || (runWithTableLocked(name, failures, (locked, to) -> deleteRows(locked, to, leftover))
                  .isEmpty()
              && !tables.names().contains(name))) {
        table.eraseRestoredRowsExcept(Map.of());
      }
    }
    failures.throwIfAny();
  }

  private int deleteRows(
      KernelTable table, TableFiles.Commands commands, Predicate<RecentRow> filter)
      throws IOException {
    Map<RecentAddress, RecentRow> rows = tables.read(table.name());
    List<RecentRow> purged = rows.values().stream().filter(filter).toList();
    StockModuleRecentWriter stock =
        new StockModuleRecentWriter(commands, TablePolicy.Hits.PRESENCE);
    for (RecentRow row : purged) {
      stock.remove(row.address());
      table.removed(row.address());
      rows.remove(row.address());
    }
    table.eraseRestoredRowsExcept(rows);
    if (!purged.isEmpty()) {
      log.info("Purged {} entries from the xt_recent table {}.", purged.size(), table.name());
    }
    return purged.size();
  }

  /**
   * Runs an operation under the table's lock. Returns the number of deleted rows, or empty if the
   * table is gone or the operation failed.
   */
  private OptionalInt runWithTableLocked(
      String name, ScopeFailures failures, TableOperation operation)
      throws IOException, InterruptedException {
    KernelTable table = tables.table(name);
    table.lock().lockInterruptibly();
    try {
      return OptionalInt.of(runWithRetry(table, operation));
    } catch (NoSuchFileException e) {
      log.info("The xt_recent table {} disappeared before its entries could be removed.", name);
    } catch (ClosedByInterruptException e) {
      throw e;
    } catch (IOException e) {
      failures.add(name, e);
    } finally {
      table.lock().unlock();
    }
    return OptionalInt.empty();
  }

  /**
   * Runs an operation and retries it once. If a table is destroyed while its file is open, the file
   * returns EIO. Reopening it either finds no table or finds the re-created one.
   */
  private int runWithRetry(KernelTable table, TableOperation operation) throws IOException {
    try {
      return openTableAndRunOperation(table, operation);
    } catch (NoSuchFileException | ClosedByInterruptException e) {
      throw e;
    } catch (IOException e) {
      log.info(
          "Cannot remove entries from the xt_recent table {}. Retrying once: {}",
          table.name(),
          e.toString());
      return openTableAndRunOperation(table, operation);
    }
  }

  private int openTableAndRunOperation(KernelTable table, TableOperation operation)
      throws IOException {
    try (TableFiles.Commands commands = tables.files().open(table.name())) {
      return operation.apply(table, commands);
    }
  }
}
