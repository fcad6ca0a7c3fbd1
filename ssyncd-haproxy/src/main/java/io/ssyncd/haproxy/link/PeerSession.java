package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.peers.PeerDecoder;
import io.ssyncd.haproxy.peers.PeerEncoder;
import io.ssyncd.haproxy.peers.PeerProtocol;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.TableDefinition;
import io.ssyncd.haproxy.peers.UnknownServerRecovery;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.OpaqueKey;
import org.jspecify.annotations.Nullable;

/**
 * The protocol state of one connection: full reads and the detection of a reload. Does no I/O.
 * Guarded by the connection's lock, except for {@link #isReady}.
 *
 * <p>A full read is not a snapshot. It skips an entry that a client uses meanwhile, and HAProxy
 * reports that entry afterwards. Each pass therefore ends with a barrier, and an entry counts as
 * missing only if a second pass does not show it either.
 */
final class PeerSession implements PeerDecoder.Listener {
  private enum ReadPhase {
    IDLE,
    RECEIVING,
    AWAITING_BARRIER
  }

  private final MemberRuntime runtime;
  final PeerEncoder encoder;
  final LocalTables tables;
  final UnknownServerRecovery recovery;
  final ReadSchedule schedule;

  /** After a pause of the daemon, the earliest time of the buffered updates; otherwise null. */
  @Nullable Long pausedAtMs;

  private final boolean onlyPeer;
  private ReadPhase phase = ReadPhase.IDLE;
  private boolean secondPass;
  private boolean periodic;
  private long readBarrier;
  private long completedReads;
  private boolean lastPassFinished;
  private boolean mayBeReloading = true;
  private volatile boolean ready;

  /**
   * @param onlyPeer whether ssyncd is known to be HAProxy's only remote peer
   */
  PeerSession(LocalTables tables, UnknownServerRecovery recovery, boolean onlyPeer) {
    this.runtime = tables.member.runtime;
    this.encoder = tables.out.encoder;
    this.onlyPeer = onlyPeer;
    this.tables = tables;
    this.recovery = recovery;
    this.schedule = new ReadSchedule(this, runtime.nanoTime());
    UnknownServerRecovery.Position start = recovery.onReconnected(runtime.nanoTime());
    if (start != null) {
      tables.onReconnectedToSameProcess();
      // HAProxy starts a full read after the last acknowledged update.
      encoder.acknowledge(start.table(), start.updateId());
    }
  }

  /** Returns whether the mirrors describe HAProxy's tables, so that writes may begin. */
  boolean isReady() {
    return ready;
  }

  boolean isReading() {
    return phase != ReadPhase.IDLE;
  }

  long completedReads() {
    return completedReads;
  }

  boolean mayBeReloading() {
    return mayBeReloading;
  }

  /** Also returns true once HAProxy has stopped waiting for the transfer. */
  boolean hasTransferEnded() {
    return lastPassFinished || !mayBeReloading;
  }

  /**
   * Requests all entries. No read may be running.
   *
   * @param isPeriodic false if the read only verifies a write
   */
  void startRead(boolean isPeriodic) {
    periodic = isPeriodic;
    secondPass = false;
    if (hasTransferEnded()) {
      // HAProxy asks a remote peer for a resync when it gives up on the old process.
      tables.transfers.onEnded(/* complete= */ onlyPeer && !tables.process.startedEmpty);
    }
    tables.observer.onReadStarted();
    startPass();
  }

  private void startPass() {
    phase = ReadPhase.RECEIVING;
    schedule.entriesInPass = 0;
    recovery.onPassStarted();
    encoder.control(PeerProtocol.RESYNC_REQUEST);
  }

  /**
   * Encodes the due keys and sums, which need no {@link PeerWriter}. Returns whether any remain.
   *
   * @param maxKeys bounds the time that the call takes
   */
  boolean writePending(int maxKeys) {
    if (!ready) {
      return false;
    }
    boolean more = tables.reconciler.writeDueKeys(maxKeys);
    if (!isReading()) {
      tables.out.sendBarrierIfNeeded();
    }
    boolean startedEmpty = tables.process.startedEmpty;
    return tables
            .summed()
            .write(encoder, startedEmpty, /* transferComplete= */ !mayBeReloading && !startedEmpty)
        || more
        || !encoder.hasSpace();
  }

  @Override
  public void onControl(int code) {
    if (code == PeerProtocol.RESYNC_REQUEST) {
      // HAProxy reports nothing until it has a response. "Partial" lets it ask its other peers too,
      // but a reload in the next five seconds then transfers no entries.
      mayBeReloading = false;
      tables.onStartedEmpty();
      tables.out.sendBarrier(onlyPeer ? PeerProtocol.RESYNC_FINISHED : PeerProtocol.RESYNC_PARTIAL);
    } else if (code == PeerProtocol.RESYNC_CONFIRM) {
      tables.out.onBarrierConfirmed();
      if (phase == ReadPhase.AWAITING_BARRIER && tables.out.hasPassed(readBarrier)) {
        endPass();
      }
    } else if (phase == ReadPhase.RECEIVING) {
      // If a reload's transfer ended during this pass, the pass can lack the last entries.
      mayBeReloading &=
          code == PeerProtocol.RESYNC_PARTIAL || (completedReads > 0 && !lastPassFinished);
      lastPassFinished = code == PeerProtocol.RESYNC_FINISHED;
      encoder.control(PeerProtocol.RESYNC_CONFIRM);
      readBarrier = tables.out.sendBarrier();
      phase = ReadPhase.AWAITING_BARRIER;
    }
  }

  private void endPass() {
    if (tables.checks.dropExpiredAndFindMissing()) {
      if (!secondPass) {
        secondPass = true;
        startPass();
        return;
      }
      tables.observer.onMissingEntries(periodic, schedule.intervalMs());
    }
    tables.observer.onReadCompleted();
    recovery.onReadCompleted();
    phase = ReadPhase.IDLE;
    completedReads++;
    boolean stalled = schedule.onReadCompleted(runtime.nanoTime());
    if (!ready && (stalled || !mayBeReloading)) {
      if (mayBeReloading) {
        tables.transfers.onStalled();
      } else if (tables.process.startedEmpty
          || (tables.process.lackedTransfer && completedReads == 1)) {
        // A process asks for a resync only until it has also given up on its remote peers.
        tables.transfers.replaced.onTransferMissing();
      }
      ready = true;
    }
  }

  /** Returns whether a {@link KeyScan} may replace the periodic read that is due. */
  boolean shouldScan() {
    return ready
        && !mayBeReloading
        && !tables.transfers.isPending()
        && !recovery.needsRead()
        && tables.checks.shouldScan();
  }

  /** Handles the entries that a {@link KeyScan} has not listed. */
  void onScanCompleted() {
    tables.transfers.replaced.removeExpired();
    if (tables.checks.dropExpiredAndFindMissing()) {
      tables.observer.onMissingEntries(/* periodic= */ true, schedule.intervalMs());
    }
    tables.checks.onCompleted();
    schedule.onScanCompleted(runtime.nanoTime());
  }

  @Override
  public void onDefinition(TableDefinition table) {
    tables.define(table);
  }

  @Override
  public void onEntry(TableDefinition table, StickEntry reported, boolean live) {
    StickEntry entry = tables.reconciler.withServerName(reported);
    if (!live) {
      schedule.entriesInPass++;
      tables.observer.onReadEntry(entry);
    } else if (completedReads > 0 || phase != ReadPhase.RECEIVING) {
      // A new connection starts with updates of any age. The first read supplies their times, and
      // HAProxy then repeats them.
      schedule.liveUpdatesSinceRead += completedReads > 0 ? 1 : 0;
      if (pausedAtMs != null) {
        tables.observer.onLateUpdate(entry, pausedAtMs);
      } else {
        tables.observer.onUpdate(entry, /* mayBeReplay= */ completedReads == 0);
      }
    }
  }

  @Override
  public void onExpiredEntry(StickEntry entry) {
    schedule.entriesInPass++;
    tables.observer.onExpiredEntry(entry);
  }

  @Override
  public void onOversizedKey(TableDefinition table) {
    tables.mirrors.onOversizedKey(table.scope());
  }

  @Override
  public @Nullable StickEntry knownEntry(OpaqueKey key) {
    return tables.transfers.lastKnown(key);
  }

  @Override
  public boolean wasTransferred(OpaqueKey key, int serverId) {
    return tables.transfers.wasTransferred(key, serverId);
  }

  @Override
  public void onUnknownServer(TableDefinition table, int updateId) {
    if (tables.layout(table.scope()) != null) {
      recovery.onUnknownServer(new UnknownServerRecovery.Position(table, updateId));
    }
  }
}
