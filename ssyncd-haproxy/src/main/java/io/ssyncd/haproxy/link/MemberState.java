package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.StickEntryCodec;
import io.ssyncd.haproxy.reconcile.ClearedEntries;
import io.ssyncd.haproxy.reconcile.Mode;
import io.ssyncd.haproxy.share.ChangeProposer;
import io.ssyncd.haproxy.share.DirectReceiver;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.StandbyIntake;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.node.peer.ProposalChannel;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.table.TableView;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** What this member knows about its stick tables beyond one connection to HAProxy. Thread-safe. */
public final class MemberState implements ChangeProposer.Listener, DirectReceiver.Listener {
  final MemberRuntime runtime;
  final HaproxyConfig config;
  final Mode mode;
  public final ChangeProposer proposer;
  public final DirectReceiver receiver;
  public final ProcessStart start;
  final ClearedEntries cleared;
  final LossLog lossLog = new LossLog();
  final DueKeys due = new DueKeys();
  final Erasures erasures = new Erasures();

  /** Whether an {@link Eraser} is running. */
  final AtomicBoolean erasing = new AtomicBoolean();

  /** When the next {@link LossPoll} may start, or {@link Long#MAX_VALUE} while one is running. */
  final AtomicLong nextLossPollMs = new AtomicLong();

  final AtomicLong liveUpdates = new AtomicLong();
  final AtomicLong fullReads = new AtomicLong();
  final HaproxyLink link;
  volatile @Nullable PeerEndpoints peers;

  /** Since when this member has led with a restored HAProxy, or {@link Long#MAX_VALUE}. */
  volatile long leadingSinceMs = Long.MAX_VALUE;

  /** The node's queue of records to forward, while this member follows. */
  volatile @Nullable StandbyIntake forwarding;

  MemberState(MemberRuntime runtime, HaproxyConfig config, NodeLoop sender, HaproxyLink link) {
    this.runtime = runtime;
    this.config = config;
    this.link = link;
    this.mode = Mode.of(config);
    this.proposer = new ChangeProposer(runtime, config, sender, this);
    this.receiver = new DirectReceiver(config, proposer, this);
    this.start = new ProcessStart(runtime, config);
    this.cleared = new ClearedEntries(mode);
  }

  /** Returns whether this member leads, and its HAProxy has been restored in this term. */
  public boolean isLeading() {
    return leadingSinceMs != Long.MAX_VALUE;
  }

  /** Returns the replica, or null until it has everything that this member had stored. */
  public @Nullable TableView replica() {
    return proposer.hasReplica() ? proposer.state() : null;
  }

  /**
   * Forgets the uncommitted changes and the losses of keys that an operator has purged or cleared.
   */
  public void discard(Predicate<OpaqueKey> keys) {
    proposer.discard(keys);
    due.discard(keys);
    forgetLosses(keys);
  }

  /**
   * Lets the next write restore the selected entries, although {@code clear table} has removed
   * them.
   */
  public void forgetLosses(Predicate<OpaqueKey> selected) {
    for (Iterator<OpaqueKey> keys : cleared.keysByTable()) {
      keys.forEachRemaining(
          key -> {
            if (selected.test(key)) {
              cleared.forget(key);
            }
          });
    }
  }

  /** Has the link write the keys of applied mutations at once, whatever else it is doing. */
  public void writeAtOnce(List<Mutation> mutations, Predicate<Mutation> isBan) {
    for (Mutation mutation : mutations) {
      if (mutation instanceof Mutation.Put put && put.session().key().kind() == Kind.HAPROXY) {
        OpaqueKey key = (OpaqueKey) put.session().key();
        if (!proposer.deferWrite(key)) {
          due.add(key, isBan.test(put));
        }
      } else if (mutation instanceof Mutation.Delete delete
          && !delete.evicted()
          && delete.key().kind() == Kind.HAPROXY) {
        due.add((OpaqueKey) delete.key(), /* mayBeBan= */ false);
      }
    }
    link.writeDueKeys();
  }

  void wakeLink() {
    link.wakeUp();
  }

  @Override
  public void onOutdated(OpaqueKey key) {
    due.add(key, /* mayBeBan= */ false);
    wakeLink();
  }

  @Override
  public void onCapacityAvailable() {
    link.resync();
  }

  /** An active-standby leader of 1.3.0 writes only forwarded records to its own HAProxy. */
  @Override
  public void onProposedToMixedCluster(StickEntry entry) {
    StandbyIntake queue = forwarding;
    if (queue != null && !config.activeActive()) {
      queue.offer(StickEntryCodec.encode(entry));
    }
  }

  @Override
  public void onReceived(OpaqueKey key, boolean urgent) {
    if (writesAtOnce()) {
      due.add(key, urgent);
    }
  }

  @Override
  public void onRefused(StickEntry entry) {
    if (writesAtOnce()) {
      due.addUnqueued(entry);
    }
  }

  /** Returns false if the configuration turns off or delays this standby's writes. */
  public boolean writesAtOnce() {
    ProposalChannel channel = proposer.channel();
    return isLeading() || (channel != null && channel.writesAtOnce());
  }

  public long fullReadCount() {
    return fullReads.get();
  }

  public List<NodeStatus.QueueStatus> queues() {
    List<NodeStatus.QueueStatus> queues = new ArrayList<>(proposer.queues());
    Collections.addAll(
        queues,
        due.status(),
        erasures.status(),
        new NodeStatus.QueueStatus(
            "haproxy cleared entries", cleared.size(), config.maxMirroredEntries(), 0));
    return queues;
  }
}
