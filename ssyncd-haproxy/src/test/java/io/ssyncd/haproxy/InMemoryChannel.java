package io.ssyncd.haproxy;

import io.ssyncd.node.Endpoint;
import io.ssyncd.node.peer.ProposalChannel;
import io.ssyncd.node.peer.ProposingEndpoint;
import io.ssyncd.node.peer.SyncedReplica;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import io.ssyncd.table.state.SessionTable;
import io.ssyncd.testkit.InMemoryReplicatedState;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/** Commits one endpoint's proposals at once to a state that the balancers of a test share. */
public final class InMemoryChannel implements ProposalChannel {
  private final InMemoryReplicatedState cluster;
  private final ProposingEndpoint endpoint;
  private final Optional<SyncedReplica> previous;
  private volatile SyncedReplica marked;
  public volatile boolean quorum = true;
  public volatile boolean caughtUp = true;
  public volatile boolean leader;

  /** While this is false, the test decides when a standby writes. */
  public volatile boolean writesAtOnce;

  /**
   * @param earlier the channel of the host's previous daemon, or null
   */
  public InMemoryChannel(
      InMemoryReplicatedState cluster, Endpoint endpoint, InMemoryChannel earlier) {
    this.cluster = cluster;
    this.endpoint = (ProposingEndpoint) endpoint;
    this.previous = Optional.ofNullable(earlier).map(channel -> channel.marked);
    this.endpoint.setProposalChannel(this);
  }

  @Override
  public TableView state() {
    return cluster.table();
  }

  @Override
  public boolean isCaughtUp() {
    return caughtUp;
  }

  @Override
  public boolean loadLastKnownState() {
    return true;
  }

  @Override
  public boolean hasWholeReplica() {
    return true;
  }

  @Override
  public boolean isUpgraded() {
    return true;
  }

  @Override
  public boolean writesAtOnce() {
    return writesAtOnce;
  }

  @Override
  public boolean isLeader() {
    return leader;
  }

  @Override
  public String member() {
    return "lb1";
  }

  @Override
  public Set<String> balancers() {
    return Set.of(member());
  }

  @Override
  public long basis() {
    return 0;
  }

  @Override
  public boolean isBeingErased(SessionKey key) {
    return false;
  }

  @Override
  public boolean isOvertaken(SessionKey key, long basis) {
    return false;
  }

  @Override
  public CompletableFuture<Boolean> propose(long basis, List<SessionRecord> proposals) {
    boolean committed = quorum;
    synchronized (cluster) {
      for (SessionRecord proposal : committed ? proposals : List.<SessionRecord>of()) {
        Mutation decision = endpoint.decide(proposal, state().get(proposal.key()), state());
        committed &= decision == null || cluster.offer(decision);
      }
    }
    return CompletableFuture.completedFuture(committed);
  }

  @Override
  public void markSynced(long index, Bytes note) {
    synchronized (cluster) {
      if (index == state().appliedIndex()) {
        marked = new SyncedReplica(copyOfState(), note);
      }
    }
  }

  private TableView copyOfState() {
    try {
      ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
      cluster.table().writeSnapshot(snapshot);
      SessionTable copy = new SessionTable();
      copy.readSnapshot(new ByteArrayInputStream(snapshot.toByteArray()));
      return copy;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns whether the next daemon would have the current state as its base. */
  public boolean hasMarkedAll() {
    return marked != null && marked.records().appliedIndex() == state().appliedIndex();
  }

  @Override
  public CompletableFuture<Optional<SyncedReplica>> previouslySynced() {
    return CompletableFuture.completedFuture(previous);
  }

  @Override
  public void releaseSynced() {}
}
