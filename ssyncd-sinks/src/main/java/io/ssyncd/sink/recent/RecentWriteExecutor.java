package io.ssyncd.sink.recent;

import io.ssyncd.log.collect.Lists;
import io.ssyncd.node.FencedException;
import io.ssyncd.node.Reason;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.node.warning.ClientDataRedactor;
import io.ssyncd.node.warning.KernelWarning;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.sink.ScopeWarnings;
import io.ssyncd.source.recent.JiffiesMoment;
import io.ssyncd.source.recent.KernelTable;
import io.ssyncd.source.recent.KernelTables;
import io.ssyncd.source.recent.RecentAddress;
import io.ssyncd.source.recent.RecentRow;
import io.ssyncd.source.recent.TablePolicy;
import io.ssyncd.source.recent.XtRecentModule;
import io.ssyncd.table.Staleness;
import io.ssyncd.table.Staleness.Use;
import java.io.IOException;
import java.nio.channels.ClosedByInterruptException;
import java.nio.file.NoSuchFileException;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Executes one write request for xt_recent, table by table. Data that all tables share is looked up
 * once. Only the writing thread uses this class.
 */
final class RecentWriteExecutor {
  private static final Logger log = LoggerFactory.getLogger(RecentWriteExecutor.class);

  private final KernelTables tables;
  private final WriteOrder order;
  private final XtRecentCommandFormatDetector formatDetector;
  private final RecentRowExpiryScheduler removals;
  private final ScopeWarnings warnings;
  private final NewestEntryByClient farmClients;
  private final EmptiedRecentTableDetector emptied;

  private final XtRecentModule module;
  private final ProvisionalRecentRows provisional;
  private final Map<String, Map<Bytes, Long>> unreplicatedClientsByFarm = new HashMap<>();
  private boolean foundRowOnWrongBackend;

  /**
   * @param removals schedules the later removal of written rows
   * @param warnings receives the problems found in the tables
   */
  RecentWriteExecutor(
      KernelTables tables,
      WriteOrder order,
      XtRecentCommandFormatDetector formatDetector,
      RecentRowExpiryScheduler removals,
      ScopeWarnings warnings,
      EmptiedRecentTableDetector emptied,
      ProvisionalRecentRows provisional) {
    this.provisional = provisional;
    this.tables = tables;
    this.order = order;
    this.formatDetector = formatDetector;
    this.removals = removals;
    this.warnings = warnings;
    this.farmClients = NewestEntryByClient.of(order.table());
    this.emptied = emptied;

    this.module = tables.module();
  }

  /**
   * Returns the write report for an xt_recent table that does not exist on this host or is not
   * listed in {@code recent.tables}. The report normally counts the table's replicated entries as
   * refused. If this host writes the entries to an nftables map instead, the report contains only a
   * note.
   */
  ScopeReport reportMissingTable(String name) {
    Scope scope = Scope.table(name);
    int count = order.table().records(scope).size();
    if (tables.isElsewhere(name)) {
      return new ScopeReport.Tally(scope)
          .note(
              "No iptables rule on this host uses this xt_recent table. Its "
                  + count
                  + " entries are written to an nftables map instead (nft.from-recent).")
          .report();
    }
    if (count > 0 && tables.selects(name)) {
      emptied.recordMissing(name);
    }
    String why =
        tables.selects(name)
            ? "no iptables rule on this host uses the xt_recent table " + name
            : "recent.tables does not include the table " + name;
    warnings.warn(
        KernelWarning.TABLE_MISSING.code(),
        name,
        count + " xt_recent entries are not written, because " + why + ".");
    return new ScopeReport.Tally(scope)
        .refused(Reason.TABLE_MISSING, count, why)
        .note(why)
        .report();
  }

  /** Writes an existing table and verifies the result. */
  ScopeReport write(String tableName) throws IOException, InterruptedException, FencedException {
    KernelTable table = tables.table(tableName);
    table.lock().lockInterruptibly();
    try {
      return writeWithRetry(table);
    } catch (NoSuchFileException e) {
      return reportMissingTable(tableName);
    } finally {
      table.lock().unlock();
    }
  }

  /**
   * Writes a table and retries once. If a table is destroyed while its file is open, the file
   * returns EIO. The retry then writes the re-created table.
   */
  private ScopeReport writeWithRetry(KernelTable table)
      throws IOException, InterruptedException, FencedException {
    try {
      return writeReplicatedEntriesToTable(table);
    } catch (NoSuchFileException | ClosedByInterruptException e) {
      throw e;
    } catch (IOException e) {
      log.warn(
          "Cannot write to the xt_recent table {}. Retrying once: {}", table.name(), e.toString());
      return writeReplicatedEntriesToTable(table);
    }
  }

  private ScopeReport writeReplicatedEntriesToTable(KernelTable table)
      throws IOException, InterruptedException, FencedException {
    ScopeReport.Tally tally = new ScopeReport.Tally(Scope.table(table.name()));
    boolean authoritative = checkWhetherToReplicateDeletions(table);
    if (order.promotion()) {
      // This host may serve clients already. If it does not, its next poll enters the standby
      // again.
      boolean unused = table.leaveStandby();
    }
    // Read the replicated entries under the table's lock, so that an entry whose deletion was just
    // replicated is not written back.
    List<RecentEntry> entries =
        Lists.map(
            order.table().records(Scope.table(table.name())),
            record -> record instanceof RecentEntry entry ? entry : null);
    Map<RecentAddress, RecentRow> rows = tables.read(table.name());
    if (!authoritative && !order.dryRun()) {
      table.retain(rows.keySet());
    }
    table.retainRestoredRows(rows);

    JiffiesMoment moment = null;
    try {
      moment = entries.isEmpty() && rows.isEmpty() ? null : tables.clock().moment();
    } catch (IOException e) {
      if (!entries.isEmpty()) {
        tally.note(
            "ssyncd cannot restore the age of xt_recent entries. It writes only the entries that"
                + " the kernel table lacks, and marks them as last seen now. Cause: "
                + e.getMessage());
        warnings.warn(KernelWarning.JIFFIES_CLOCK.code(), "", String.valueOf(e.getMessage()));
      }
    }
    XtRecentCommandFormat command =
        formatDetector.detectFormat(table, module, entries, rows, moment, order.dryRun());
    RecentWritePlan.PlanContext context =
        new RecentWritePlan.PlanContext(
            command,
            tables.policy(table.name()),
            farmClients::hasNewerEntryInOtherTable,
            findLocallySupersededEntries(entries, rows, moment),
            findLeftoversToRemove(table, authoritative, moment),
            findRowsOnWrongBackend(table.name(), moment),
            findEntriesWithMissingHits(table.name(), rows, moment, command),
            table,
            tables.clock().width(),
            authoritative,
            address -> farmClients.lastSeenMsIfClientChangedTable(table.name(), address.toBytes()),
            moment,
            module.room(),
            tables.nowMs());
    RecentWritePlan plan = RecentWritePlan.compute(entries, rows, context);
    reportModuleLimits(table.name(), entries, tally);
    plan.reportLimitations(context, tally);
    plan.reportCounts(table.name(), context.capacity(), tally);
    if (order.dryRun()) {
      tally.applied(plan.entriesToWrite().size());
      reportPlannedActions(plan, context.moment(), tally);
    } else {
      new RecentTableWriter(tables, table, plan, context, removals)
          .writeAndVerifyPlannedEntries(order.fence(), tally);
      enableDeletionReplicationIfLeader(table);

      emptied.recordWrite(table, order.table().isLastKnown());
      addRowExpiryNote(removals.countRowsAwaitingRemoval(table), context.policy(), tally);
    }
    return order.isStandbySync() || order.dryRun()
        ? tally.report()
        : logWriteReport(tally.report(), command);
  }

  private Predicate<RecentRow> findRowsOnWrongBackend(
      String table, @Nullable JiffiesMoment moment) {
    Predicate<RecentRow> onWrongBackend =
        provisional.rowsOnWrongBackend(table, moment, order.table());
    return row -> {
      boolean found = onWrongBackend.test(row);
      foundRowOnWrongBackend |= found;
      return found;
    };
  }

  boolean hasFoundRowOnWrongBackend() {
    return foundRowOnWrongBackend;
  }

  /** Returns what to write for the provisional rows that lack replicated hits. */
  private Map<RecentAddress, RecentEntry> findEntriesWithMissingHits(
      String table,
      Map<RecentAddress, RecentRow> rows,
      @Nullable JiffiesMoment moment,
      XtRecentCommandFormat format) {
    Map<RecentAddress, RecentEntry> merged = new HashMap<>();
    if (format == XtRecentCommandFormat.RESTORE
        || (format == XtRecentCommandFormat.STOCK
            && tables.policy(table).hits() == TablePolicy.Hits.REPLAY)) {
      Function<RecentRow, Optional<RecentEntry>> candidates =
          provisional.candidatesIn(table, moment, order.table());
      for (RecentRow row : rows.values()) {
        candidates
            .apply(row)
            .map(local -> provisional.withReplicatedHits(local, order.table()))
            .filter(entry -> entry.stamps() > row.stamps())
            .ifPresent(entry -> merged.put(row.address(), entry));
      }
    }
    return merged;
  }

  /**
   * Returns a test for entries whose client has since used another backend on this host. Reads the
   * farm's other tables only if this write may add or refresh a row on a host with clients. A
   * refresh counts, because it too would send the client back to its old backend.
   */
  private Predicate<RecentEntry> findLocallySupersededEntries(
      List<RecentEntry> entries, Map<RecentAddress, RecentRow> rows, @Nullable JiffiesMoment moment)
      throws IOException {
    if (moment == null
        || order.targetsIdleStandby()
        || entries.stream()
            .noneMatch(
                entry ->
                    RecentWritePlan.needsWrite(
                        entry, rows.get(RecentAddress.of(entry.key().address())), moment))) {
      return entry -> false;
    }
    Map<Bytes, Long> seenMs = findUnreplicatedClients(entries.get(0).key().table(), moment);
    return entry -> seenMs.getOrDefault(entry.key().address(), Long.MIN_VALUE) > entry.lastSeenMs();
  }

  /**
   * Returns a test for the leftovers that this write removes. The leader's table takes precedence,
   * so the leader removes only rows that ssyncd wrote. An idle standby also removes the rows that a
   * missed clear or purge may have deleted, unless they were added by hand (IP TTL 0).
   */
  private Predicate<RecentRow> findLeftoversToRemove(
      KernelTable table, boolean authoritative, @Nullable JiffiesMoment moment) {
    return row -> {
      Use use =
          table.isUntouched(row, tables.clock().width())
              ? Use.RESTORED
              : table.lastUse(row, moment);
      RecentKey key = new RecentKey(table.name(), row.address().toBytes());
      return switch (Staleness.of(order.table(), key, use)) {
        case DELETED -> !authoritative || use.equals(Use.RESTORED);
        case MAYBE_PURGED -> !authoritative && order.targetsIdleStandby() && row.ttl() != 0;
        default -> false;
      };
    };
  }

  /**
   * Returns whether rows that disappear from this xt_recent table must also be deleted from the
   * replicated state. See {@link KernelTable#isTruth}.
   *
   * <p>If the kernel has re-created the table, this method first discards ssyncd's cache of the
   * table's rows, because the cache describes the old table. A dry run leaves the cache unchanged.
   */
  private boolean checkWhetherToReplicateDeletions(KernelTable table) throws IOException {
    if (!order.dryRun() && table.isAnew(tables.files())) {
      table.cleared();
    }
    return table.isTruth();
  }

  /**
   * If the leader has just written this xt_recent table, starts replicating the table's deletions.
   * Until the end of the Raft term, a row that disappears from the kernel table is then also
   * deleted from the replicated state. Does nothing after a follower's write.
   */
  private void enableDeletionReplicationIfLeader(KernelTable table) {
    if (!order.isStandbySync() && !order.fence().equals(WriteOrder.Fence.NONE)) {
      table.truthFor(order.fence());
    }
  }

  private static ScopeReport logWriteReport(ScopeReport report, XtRecentCommandFormat writeFormat) {
    log.info(
        "Write to {} finished: {} written ({} command format), {} unchanged, {} removed, {}"
            + " refused, {} mismatched on read-back, {} only in the kernel.",
        report.scope(),
        report.applied(),
        writeFormat,
        report.unchanged(),
        report.removed(),
        report.refused(),
        report.mismatched(),
        report.extra());
    if (!report.complete()) {
      log.debug(
          "Some entries could not be written to {}. Example: {}",
          report.scope(),
          ClientDataRedactor.markAsPrivateText(report.examples().stream().findFirst().orElse("")));
    }
    return report;
  }

  /**
   * Finds clients that changed their backend on this host while the change could not be replicated.
   * Restoring their old entry would send them back.
   *
   * <p>Returns when each such client of the table's farm was last seen. Reads each farm only once.
   */
  private Map<Bytes, Long> findUnreplicatedClients(String table, JiffiesMoment moment)
      throws IOException {
    Optional<String> farm = NewestEntryByClient.tableNameWithoutFirewallMark(table);
    if (farm.isEmpty()) {
      return Map.of();
    }
    Map<Bytes, Long> clients = unreplicatedClientsByFarm.get(farm.get());
    if (clients == null) {
      clients = new HashMap<>();
      for (String name : tables.names()) {
        if (NewestEntryByClient.tableNameWithoutFirewallMark(name).equals(farm)) {
          collectUnreplicatedClients(name, moment, clients);
        }
      }
      unreplicatedClientsByFarm.put(farm.get(), clients);
    }
    return clients;
  }

  private void collectUnreplicatedClients(
      String table, JiffiesMoment moment, Map<Bytes, Long> clients) throws IOException {
    Predicate<RecentRow> onWrongBackend =
        provisional.rowsOnWrongBackend(table, moment, order.table());
    for (RecentRow row : readIfPresent(table)) {
      RecentKey key = new RecentKey(table, row.address().toBytes());
      long seenMs = moment.toWallMs(row.lastSeen()) - moment.tickMs() - 1;
      SessionRecord replicated = order.table().get(key);
      Staleness.Use use = tables.table(table).lastUse(row, moment);
      if (row.ttl() != 0
          && !use.equals(Staleness.Use.RESTORED)
          && (replicated == null || seenMs > replicated.usedMs())
          && !Staleness.of(order.table(), key, use).wasDeletedSinceUse()
          && !onWrongBackend.test(row)) {
        clients.merge(key.address(), seenMs, Math::max);
      }
    }
  }

  private Collection<RecentRow> readIfPresent(String table) throws IOException {
    try {
      return tables.read(table).values();
    } catch (NoSuchFileException e) {
      // A backend was just removed, so its table holds no client.
      return List.of();
    }
  }

  /**
   * Fills the report of a dry run with examples of the rows that the plan would write, remove and
   * keep.
   *
   * @param clockReference converts jiffies to host time; null if the jiffies counter is unreadable
   */
  private static void reportPlannedActions(
      RecentWritePlan plan, @Nullable JiffiesMoment clockReference, ScopeReport.Tally tally) {
    for (RecentEntryToWrite planned : plan.entriesToWrite()) {
      tally.planned(
          "write",
          () -> planned.address() + ": " + describeWhyEntryNeedsWrite(planned, clockReference));
    }
    reportPlannedRows(
        "remove",
        plan.obsoleteRowsToRemove(),
        "ssyncd wrote this entry earlier, but it has since expired, been deleted, or moved to"
            + " another backend",
        tally);
    reportPlannedRows(
        "remove", plan.rowsToEvict(), "the table is full, and newer entries need the space", tally);
    reportPlannedRows(
        "leave", plan.localOnlyRowsToKeep(), "the entry is not in the replicated state", tally);
  }

  private static void reportPlannedRows(
      String action, List<RecentAddress> rows, String why, ScopeReport.Tally tally) {
    rows.forEach(address -> tally.planned(action, () -> address + ": " + why));
  }

  private static String describeWhyEntryNeedsWrite(
      RecentEntryToWrite planned, @Nullable JiffiesMoment clockReference) {
    RecentRow row = planned.existingRow();
    if (row == null) {
      return "the entry is missing from the kernel table";
    }
    return clockReference == null
        ? "the kernel's entry is older"
        : "the kernel's entry is older by "
            + (planned.entry().lastSeenMs() - clockReference.toWallMs(row.lastSeen()))
            + " ms";
  }

  /**
   * Adds notes for entries that exceed the module's limits, and warns if the table is too small.
   */
  private void reportModuleLimits(
      String table, List<RecentEntry> entries, ScopeReport.Tally tally) {
    OptionalInt stamps = module.stampsPerEntry();
    int capacity = module.room();
    if (stamps.isPresent()) {
      int ring = Math.max(1, Integer.highestOneBit(stamps.getAsInt() * 2 - 1));
      long longer = entries.stream().filter(entry -> entry.stamps() > ring).count();
      if (longer > 0) {
        tally.note(
            longer
                + " replicated entries have more hits than xt_recent stores per entry on this host"
                + " (ip_pkt_list_tot = "
                + stamps.getAsInt()
                + ").");
      }
    }
    if (entries.size() <= capacity) {
      return;
    }
    String text =
        "The replicated state has "
            + entries.size()
            + " entries for the xt_recent table "
            + table
            + ", but ip_list_tot is "
            + capacity
            + " on this host. Raise this module parameter.";
    tally.note(text);
    warnings.warn(KernelWarning.TABLE_LIMIT.code(), table, text);
  }

  /**
   * Notes in the write report how many rows ssyncd must expire itself. These rows were written with
   * the current time instead of the client's last-seen time, so the kernel would keep them too
   * long.
   */
  private static void addRowExpiryNote(long rows, TablePolicy policy, ScopeReport.Tally tally) {
    if (rows > 0 && policy.persistence().isPresent()) {
      tally.note(
          rows
              + " entries were written with the current time as their last-seen time, so the kernel"
              + " would keep them too long. ssyncd removes each of them "
              + policy.persistence().get().toSeconds()
              + " s after its client was really last seen.");
    }
  }
}
