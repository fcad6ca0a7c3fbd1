package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.session.OpaqueKey;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Recognises the entries that a reload's transfer has overwritten or misnamed, because HAProxy does
 * not mark them. Guarded by the connection's lock, except for {@link #needsRepair}.
 */
final class TransferWatch {
  /** The steps, in order, that follow if writes begin before the transfer has ended. */
  private enum Step {
    NONE,
    /** The old process may still overwrite any entry. */
    PENDING,
    /** The first full read that began after the transfer's end is running. */
    READING,
    /** The mirrors show every overwritten entry. A write that is already running misses some. */
    REPAIR_DUE,
    REPAIRING
  }

  final ReplacedProcesses replaced;
  private final LocalTables tables;
  private volatile Step step = Step.NONE;

  /** The tables of the previous connection, until a full write has repaired their transfer. */
  private @Nullable LocalTables predecessor;

  TransferWatch(LocalTables tables, @Nullable LocalTables predecessor) {
    this.tables = tables;
    this.predecessor = predecessor;
    this.replaced =
        predecessor == null
            ? new ReplacedProcesses(tables.member.runtime)
            : predecessor.transfers.replaced;
    if (predecessor != null && predecessor.isWritten()) {
      replaced.add(predecessor);
    }
  }

  void onReconnectedToSameProcess() {
    if (predecessor != null) {
      replaced.remove(predecessor);
    }
  }

  void forgetPredecessor() {
    predecessor = null;
  }

  void onStalled() {
    if (!tables.process.reconnected) {
      step = Step.PENDING;
      replaced.onTransferStalled();
    }
  }

  boolean isPending() {
    return step == Step.PENDING;
  }

  /** Returns whether a late transfer may have changed or evicted any entry. */
  boolean isLate() {
    return step != Step.NONE;
  }

  boolean needsRepair() {
    return step == Step.REPAIR_DUE || step == Step.REPAIRING;
  }

  /**
   * Call only at the start of a full read.
   *
   * @param complete whether HAProxy has certainly received all entries of its predecessor
   */
  void onEnded(boolean complete) {
    if (tables.isFullWriteRunning()) {
      // A read-back that treats ambiguous server names as unknown would report a full table.
      return;
    }
    if (complete && isPending() && predecessor != null) {
      replaced.onTransferCompleted(predecessor);
    }
    advance(Step.PENDING, Step.READING);
  }

  /** Returns whether a late transfer is being checked against the previous process's entries. */
  boolean isChecking() {
    return isLate() && (predecessor != null || replaced.mayStillSend());
  }

  private void advance(Step from, Step to) {
    if (step == from) {
      step = to;
    }
  }

  void onReadCompleted() {
    advance(Step.READING, Step.REPAIR_DUE);
    if (!isPending()) {
      replaced.removeExpired();
    }
  }

  void onFullWriteStarted() {
    advance(Step.REPAIR_DUE, Step.REPAIRING);
  }

  void onFullWriteCompleted() {
    advance(Step.REPAIRING, Step.NONE);
    if (step == Step.NONE) {
      predecessor = null;
      replaced.onRepaired();
    }
  }

  /** Returns the entry as this process last showed it, possibly on the previous connection. */
  @Nullable StickEntry lastKnown(OpaqueKey key) {
    LocalEntry local = tables.get(key);
    if ((local == null || !local.entry().hasServer())
        && predecessor != null
        && tables.process.reconnected) {
      local = predecessor.get(key);
    }
    return local == null ? null : local.entry();
  }

  /**
   * See {@link PeerDecoder.Listener#wasTransferred}. Once writes have begun, only the read after a
   * late transfer treats every ambiguous server name as unknown. Otherwise no read could verify a
   * write.
   */
  boolean wasTransferred(OpaqueKey key, int serverId) {
    LocalEntry local = tables.get(key);
    if (!mayBeEchoed(local, serverId)
        && replaced.versionsOf(key, serverId).stream().noneMatch(StickEntry::hasServer)) {
      return false;
    }
    return !tables.hasFullWriteStarted()
        || step == Step.READING
        || (local != null && local.origin() == LocalEntry.Origin.SUSPECT);
  }

  /**
   * Once HAProxy has stopped waiting for the old process, it sends its own updates to that process.
   * The transfer then returns them, and can mix up their names too.
   */
  private boolean mayBeEchoed(@Nullable LocalEntry local, int serverId) {
    return tables.isWritten()
        && local != null
        && replaced.mayStillSend()
        && (local.origin() == LocalEntry.Origin.SUSPECT
            || (local.entry().hasServer() && local.entry().serverId() == serverId));
  }

  /**
   * Examines an entry of a full read.
   *
   * @param confirmed whether it has the data and the time of the mirrored entry
   * @return the entry to mirror if a transfer explains it, and otherwise null
   */
  @Nullable LocalEntry explain(StickEntry entry, @Nullable LocalEntry before, boolean confirmed) {
    boolean otherId = before == null || before.entry().serverId() != entry.serverId();
    // A transfer has done no harm to an entry that is as expected, so a read-back skips the lookup.
    List<StickEntry> old =
        confirmed && !otherId ? List.of() : replaced.versionsOf(entry.key(), entry.serverId());
    boolean misnamed =
        before != null && mayBeEchoed(before, entry.serverId())
            ? before.origin() == LocalEntry.Origin.SUSPECT || hasOtherServer(before.entry(), entry)
            : !old.isEmpty() && hasOtherServer(old.get(0), entry);
    if (!misnamed && (old.isEmpty() || old.stream().noneMatch(each -> isCopyOf(each, entry)))) {
      return null;
    }
    boolean written = tables.isWritten();
    boolean deleted = written && before == null && tables.reconciler.isDeleted(old.get(0));
    if ((deleted || (written && before != null && (isChangeOf(before, entry) || otherId)))
        && step != Step.READING) {
      // Nothing else reveals a transfer for which HAProxy no longer waits.
      step = Step.PENDING;
    }
    if (confirmed && before != null) {
      // The old ID is back, and a write would trust the ID of a live entry.
      return before.isLive() && otherId
          ? new LocalEntry(before.entry().withServerId(entry.serverId()), LocalEntry.Origin.READ)
          : null;
    }
    if (deleted || hasOverwrittenNewerVersion(before, entry)) {
      // The transfer of a suspended process makes entries look newer, which would hide a purge.
      long usedMs = old.isEmpty() ? entry.usedMs() : Math.min(entry.usedMs(), old.get(0).usedMs());
      return new LocalEntry(entry.withUsedMs(usedMs), LocalEntry.Origin.SUSPECT);
    }
    return misnamed ? new LocalEntry(entry, LocalEntry.Origin.SUSPECT) : null;
  }

  /** Returns whether an earlier process had the bans of an entry that {@link #explain} suspects. */
  boolean explainsDecisions(StickEntry entry) {
    return replaced.versionsOf(entry.key(), entry.serverId()).stream()
        .anyMatch(old -> Observer.hasSameBans(old.convertTo(entry.layout(), entry), entry));
  }

  /** Compares only the data types that both versions have, because a reload can change them. */
  private static boolean isCopyOf(StickEntry old, StickEntry read) {
    return old.convertTo(read.layout(), read).hasSameDataAs(read);
  }

  private static boolean hasOtherServer(StickEntry old, StickEntry read) {
    return old.hasServer() && read.server().length() > 0 && !old.server().equals(read.server());
  }

  /** Includes an entry that the previous process received late, and passed on unrepaired. */
  private boolean hasOverwrittenNewerVersion(@Nullable LocalEntry before, StickEntry transferred) {
    if (before != null && before.origin() != LocalEntry.Origin.SUSPECT) {
      return isChangeOf(before, transferred);
    }
    if (tables.isWritten()) {
      return before != null;
    }
    LocalEntry last = predecessor == null ? null : predecessor.get(transferred.key());
    return last != null
        && (last.origin() == LocalEntry.Origin.SUSPECT || !isCopyOf(last.entry(), transferred));
  }

  private boolean isChangeOf(LocalEntry before, StickEntry read) {
    return (tables.isWritten() || !before.isUnreported())
        && before.hasTrustedServer()
        && !read.hasUnknownServer()
        && !read.hasSameDataAs(before.entry());
  }
}
