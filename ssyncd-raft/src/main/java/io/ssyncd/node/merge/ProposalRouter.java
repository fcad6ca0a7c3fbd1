package io.ssyncd.node.merge;

import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.entry.BatchBuilder;
import io.ssyncd.log.entry.MalformedEntryException;
import io.ssyncd.log.format.ProtocolLevel;
import io.ssyncd.log.internal.LogMember;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.base.MemberRequest;
import io.ssyncd.node.base.SyncedReplicas;
import io.ssyncd.node.cluster.Cluster;
import io.ssyncd.node.feed.FeedSyncs;
import io.ssyncd.node.feed.LocalFeed;
import io.ssyncd.node.feed.LocalFeedRegistry;
import io.ssyncd.node.ingest.ProposalQueue;
import io.ssyncd.node.peer.ProposalChannel;
import io.ssyncd.node.peer.ProposingEndpoint;
import io.ssyncd.node.peer.SyncedReplica;
import io.ssyncd.node.time.ClusterTime;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import io.ssyncd.table.state.SessionTable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Carries the proposals of all members to the leader's {@link ProposalQueue}. A request has the
 * format of {@link RecordForwardingCodec}, but starts with the byte 124. The response is a log
 * index (8 bytes) that includes the outcome, or empty if the sender must retry. Thread-safe.
 */
public final class ProposalRouter {
  private static final byte[] RETRY = {};
  private static final Logger log = LoggerFactory.getLogger(ProposalRouter.class);

  private final String self;
  private final ReplicatedLog raft;
  private final SessionTable table;
  private final Cluster cluster;
  private final TableView localTimeState;
  private final ClusterTime time;
  private final BooleanSupplier mayExchangeRecords;
  private final LocalFeedRegistry feeds;
  private final ProposalQueue queue;
  private final FeedSyncs syncs;
  private final SyncedReplicas synced;

  /** The previous daemon had executed the purges and clears up to this index. */
  private final long savedConfirmedIndex;

  private volatile boolean upgraded;

  /** The leader to which each unanswered request was sent. */
  private final Map<CompletableFuture<Boolean>, String> inFlight = new ConcurrentHashMap<>();

  /**
   * @param mayExchangeRecords supplies the result of {@link ProposalChannel#isCaughtUp}
   */
  public ProposalRouter(
      MemberContext context,
      Cluster cluster,
      BooleanSupplier mayExchangeRecords,
      LocalFeedRegistry feeds,
      FeedSyncs syncs,
      SyncedReplicas synced,
      ProposalQueue queue) {
    this.self = context.name();
    this.raft = context.raft();
    this.table = context.table();
    this.cluster = cluster;
    this.localTimeState = context.time().lastKnownForEndpoints(cluster.replica()::lastKnown);
    this.time = context.time();
    this.mayExchangeRecords = mayExchangeRecords;
    this.feeds = feeds;
    this.queue = queue;
    this.syncs = syncs;
    this.synced = synced;
    this.savedConfirmedIndex = context.directory().readConfirmedIndex();
  }

  public void onOpened(LocalFeed local) {
    if (local.clusterAwareEndpoint() instanceof ProposingEndpoint endpoint) {
      endpoint.setProposalChannel(new Channel(local));
    }
  }

  /** Ends the requests to a former leader, which would otherwise have to time out. */
  public void onLeaderObserved(@Nullable String leader) {
    inFlight.forEach(
        (request, sentTo) -> {
          if (leader != null && !leader.equals(sentTo)) {
            request.complete(false);
          }
        });
  }

  /**
   * Sends as many consecutive requests as the encoding needs, and returns the last response. A
   * refused request ends the series, so the leader never sees the proposals out of order.
   */
  static CompletableFuture<byte[]> sendInParts(
      List<SessionRecord> proposals,
      Supplier<BatchBuilder> newBatch,
      Function<byte[], CompletableFuture<byte[]>> leader) {
    BatchBuilder batch = newBatch.get();
    for (SessionRecord proposal : proposals) {
      if (!batch.add(new Mutation.Put(proposal))) {
        break;
      }
    }
    List<SessionRecord> rest = proposals.subList(batch.mutations(), proposals.size());
    byte[] request = RecordForwardingCodec.encodeRequest(batch);
    request[0] = MemberRequest.PROPOSE_RECORDS.tag();
    return leader
        .apply(request)
        .thenCompose(
            response ->
                rest.isEmpty() || response.length < Long.BYTES
                    ? CompletableFuture.completedFuture(response)
                    : sendInParts(rest, newBatch, leader));
  }

  /** Handles {@link MemberRequest#PROPOSE_RECORDS}. */
  public CompletableFuture<byte[]> answer(String from, byte[] request) {
    try {
      RecordForwardingCodec.Request decoded = RecordForwardingCodec.decodeRequest(request);
      return submit(decoded.records(), decoded.basis());
    } catch (MalformedEntryException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  private CompletableFuture<byte[]> submit(List<SessionRecord> proposals, long basis) {
    List<Kind> kinds = proposals.stream().map(each -> each.key().kind()).distinct().toList();
    if (kinds.size() != 1
        || !(feeds.clusterAwareEndpoint(kinds.get(0)) instanceof ProposingEndpoint endpoint)) {
      return CompletableFuture.completedFuture(RETRY);
    }
    return queue
        .submit(endpoint::decide, basis, proposals)
        .thenApply(
            applied ->
                applied
                    ? ByteBuffer.allocate(Long.BYTES).putLong(table.appliedIndex()).array()
                    : RETRY);
  }

  private final class Channel implements ProposalChannel {
    private final LocalFeed local;

    Channel(LocalFeed local) {
      this.local = local;
    }

    @Override
    public long basis() {
      if (local.executesDeletions()) {
        return local.erasedIndex();
      }
      // Every balancer has confirmed the forgotten ones, even if this one has not saved that.
      SessionTable known = cluster.replica().lastKnown();
      return Math.max(
          Math.min(savedConfirmedIndex, known.lastDeletionIndex()), known.forgottenIndex());
    }

    @Override
    public boolean isBeingErased(SessionKey key) {
      return local.executesDeletions()
          ? local.isBeingErased(key, table)
          : hasTombstone(key, basis());
    }

    /** Checks the tombstones first, so that it cannot miss one that is forgotten meanwhile. */
    @Override
    public boolean isOvertaken(SessionKey key, long basis) {
      return hasTombstone(key, basis)
          || basis < cluster.replica().lastKnown().forgottenIndex()
          || basis < table.forgottenIndex();
    }

    /** A new leader's entries can differ from those at the end of the last known replica. */
    private boolean hasTombstone(SessionKey key, long basis) {
      return cluster.replica().lastKnown().isOvertaken(key, basis) || table.isOvertaken(key, basis);
    }

    @Override
    public boolean hasWholeReplica() {
      return cluster.replica().isComplete();
    }

    @Override
    public boolean isUpgraded() {
      if (!upgraded
          && ProtocolLevel.ofCluster(cluster.replica().lastKnown().forms())
              == ProtocolLevel.CURRENT) {
        upgraded = true;
      }
      return upgraded;
    }

    @Override
    public boolean writesAtOnce() {
      return syncs.writesOnCommit(local);
    }

    @Override
    public void markSynced(long index, Bytes note) {
      if (note.length() > MAX_NOTE_BYTES) {
        throw new IllegalArgumentException(
            "the note has " + note.length() + " bytes, but the limit is " + MAX_NOTE_BYTES);
      }
      synced.mark(local.feed().kind(), index, note);
    }

    @Override
    public CompletableFuture<Optional<SyncedReplica>> previouslySynced() {
      return synced
          .whenRecovered(local.feed().kind())
          .thenApply(found -> found.map(this::withLocalTimes));
    }

    private SyncedReplica withLocalTimes(SyncedReplicas.Recovered found) {
      return new SyncedReplica(time.lastKnownForEndpoints(found::records), found.note());
    }

    @Override
    public void releaseSynced() {
      synced.release(local.feed().kind());
    }

    @Override
    public TableView state() {
      return localTimeState;
    }

    @Override
    public boolean isCaughtUp() {
      return mayExchangeRecords.getAsBoolean();
    }

    @Override
    public boolean loadLastKnownState() throws InterruptedException {
      try {
        var unused = feeds.loadLastKnown(cluster.replica());
      } catch (IOException e) {
        log.debug("The Raft log cannot be read yet: {}", e.toString());
      }
      // A member that only waits for the cluster time is about to catch up, unless it has lost the
      // quorum.
      boolean aboutToCatchUp =
          cluster.replica().isCaughtUp() && !isCaughtUp() && raft.status().quorum();
      return cluster.replica().isComplete() && !aboutToCatchUp;
    }

    @Override
    public boolean isLeader() {
      return self.equals(raft.status().leader());
    }

    @Override
    public String member() {
      return self;
    }

    @Override
    public Set<String> balancers() {
      return raft.members().stream()
          .filter(member -> !member.witness())
          .map(LogMember::name)
          .collect(Collectors.toSet());
    }

    @Override
    public CompletableFuture<Boolean> propose(long basis, List<SessionRecord> proposals) {
      String leader = raft.status().leader();
      if (leader == null || !isCaughtUp()) {
        return CompletableFuture.completedFuture(false);
      }
      List<SessionRecord> converted =
          proposals.stream().map(each -> each.later(time.aheadMs(each.key().kind()))).toList();
      CompletableFuture<Boolean> result =
          (leader.equals(self)
                  ? submit(converted, basis)
                  : sendInParts(
                      converted,
                      () -> RecordForwardingCodec.newBatch(cluster.gate(), basis),
                      request -> raft.ask(leader, request)))
              .thenCompose(
                  response ->
                      response.length < Long.BYTES
                          ? CompletableFuture.completedFuture(false)
                          : table
                              .awaitApplied(ByteBuffer.wrap(response).getLong())
                              .thenApply(i -> true));
      inFlight.put(result, leader);
      var unused = result.whenComplete((applied, error) -> inFlight.remove(result));
      return result;
    }
  }
}
