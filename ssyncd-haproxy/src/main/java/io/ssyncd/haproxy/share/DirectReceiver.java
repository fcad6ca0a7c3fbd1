package io.ssyncd.haproxy.share;

import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.haproxy.peers.Varint;
import io.ssyncd.haproxy.reconcile.StickChange;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.haproxy.table.PackedKeyMap;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles the messages of the other balancers' {@link DirectSender}s. A change becomes pending here
 * too, so that it is committed even if its origin dies. A use only postpones its record's expiry.
 * Thread-safe; no method blocks.
 */
public final class DirectReceiver {
  private static final long PRUNE_INTERVAL_MS = 60_000;
  private static final Logger log = LoggerFactory.getLogger(DirectReceiver.class);

  /** Is called on the network thread. No method may block. */
  public interface Listener {
    /**
     * A key's replicated value has changed.
     *
     * @param urgent whether the change can be a ban or an unban
     */
    void onReceived(OpaqueKey key, boolean urgent);

    /** An entry has found no room among the pending changes, so only HAProxy can keep it. */
    void onRefused(StickEntry entry);
  }

  /**
   * @param received the last message of the stream, or -1 after a gap
   */
  private record Position(long stream, long received) {}

  private final HaproxyConfig config;
  private final ChangeProposer proposer;
  private final Listener listener;
  private final Map<String, Position> positions = new ConcurrentHashMap<>();

  /** The last use of each record on another balancer, while it is later than the record's. */
  private final PackedKeyMap uses = new PackedKeyMap();

  private long prunedMs;
  private volatile @Nullable TableLayout lastLayout;

  /** The last table that was found to be replicated, which saves matching its name again. */
  private volatile @Nullable Scope lastReplicated;

  public DirectReceiver(HaproxyConfig config, ChangeProposer proposer, Listener listener) {
    this.config = config;
    this.proposer = proposer;
    this.listener = listener;
  }

  public void receive(String member, byte[] message) {
    if (proposer.channel() == null) {
      return;
    }
    ByteBuffer from = ByteBuffer.wrap(message);
    try {
      switch (from.get()) {
        case DirectMessage.CHANGES -> receiveChanges(member, from);
        case DirectMessage.USES -> receiveUses(from);
        default -> log.debug("Ignoring a message of a newer release from {}.", member);
      }
    } catch (BufferUnderflowException | IllegalArgumentException e) {
      // The message of the exception could contain a secret key.
      log.warn("Ignoring an unreadable message from {} ({}).", member, e.getClass().getName());
    }
  }

  private void receiveChanges(String member, ByteBuffer from) {
    long stream = Varint.read(from);
    long number = Varint.read(from);
    long basis = Varint.read(from);
    positions.put(
        member, new Position(stream, receivedOf(member, stream) == number - 1 ? number : -1));
    long aheadMs = proposer.clusterTimeOf(0);
    for (OpaqueKey key = null; from.hasRemaining(); ) {
      key = DirectMessage.readKey(from, key, lastReplicated);
      long usedMs =
          Math.min(Varint.read(from) - aheadMs, config.nowMs() + LocalEntry.CLOCK_JITTER_MS);
      long assignedMs = usedMs - Varint.read(from);
      StickChange change =
          StickChange.decode(new OpaqueRecord(key, usedMs, Varint.readBytes(from)), lastLayout);
      lastLayout = change.entry().layout();
      boolean urgent = change.base() != null || change.entry().mayBeBan();
      StickEntry refused =
          isReplicated(key.scope())
              ? proposer.adopt(
                  change, assignedMs, basis, adopted -> listener.onReceived(adopted, urgent))
              : null;
      if (refused != null) {
        listener.onRefused(refused);
      }
    }
  }

  private boolean isReplicated(Scope table) {
    if (!table.equals(lastReplicated) && !config.isReplicated(table.name())) {
      return false;
    }
    lastReplicated = table;
    return true;
  }

  private long receivedOf(String member, long stream) {
    Position position = positions.get(member);
    return position != null && position.stream() == stream ? position.received() : 0;
  }

  /** Responds to a {@link DirectMessage#PROBE}. */
  public byte[] respond(String member, byte[] request) {
    ByteBuffer from = ByteBuffer.wrap(request).position(1);
    return new byte[] {(byte) (receivedOf(member, Varint.read(from)) >= Varint.read(from) ? 1 : 0)};
  }

  private synchronized void receiveUses(ByteBuffer from) {
    long aheadMs = proposer.clusterTimeOf(0);
    for (OpaqueKey key = null; from.hasRemaining(); ) {
      key = DirectMessage.readKey(from, key, lastReplicated);
      long usedMs = Math.min(Varint.read(from) - aheadMs, config.nowMs());
      long[] known = uses.get(key);
      if (known == null ? uses.size() < config.maxEntries() : usedMs > known[0]) {
        uses.put(key, usedMs);
      }
    }
  }

  /** Returns the key's last use on another balancer, or 0 if its record has it. */
  public synchronized long lastUseOf(OpaqueKey key) {
    long[] known = uses.size() == 0 ? null : uses.get(key);
    return known == null ? 0 : known[0];
  }

  /** Forgets the uses that their records have overtaken. Call twice a second, on one thread. */
  public void onTick() {
    List<Iterator<OpaqueKey>> tables;
    synchronized (this) {
      if (uses.size() == 0 || config.nowMs() - prunedMs < PRUNE_INTERVAL_MS) {
        return;
      }
      prunedMs = config.nowMs();
      tables = uses.keysByTable();
    }
    TableView state = proposer.state();
    tables.forEach(keys -> keys.forEachRemaining(key -> forgetIfOvertaken(key, state.get(key))));
  }

  private synchronized void forgetIfOvertaken(OpaqueKey key, @Nullable SessionRecord record) {
    if (record == null || record.usedMs() >= lastUseOf(key)) {
      uses.remove(key);
    }
  }
}
