package io.ssyncd.node;

import io.ssyncd.log.Entry;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogFigures;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.base.NodeTuning;
import io.ssyncd.node.diff.TableDiff;
import io.ssyncd.node.diff.TableDiffs;
import io.ssyncd.node.history.Histories;
import io.ssyncd.node.history.LogHistory;
import io.ssyncd.node.ingest.IngestCounters;
import io.ssyncd.node.lifecycle.NodeLifecycle;
import io.ssyncd.node.lifecycle.NodeParts;
import io.ssyncd.node.service.ClusterServices;
import io.ssyncd.node.vip.VipWatch;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.SavedTable;
import io.ssyncd.table.SessionTable;
import io.ssyncd.table.TableListener;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A cluster node: the table, the log that replicates it, and the local ends that feed it and are
 * written from it. The public face of the library.
 *
 * <p>Thread-safe.
 */
public final class SyncNode implements AutoCloseable {
  private final NodeConfig config;
  private final NodeTuning tuning;
  private final ReplicatedLog raft;
  private volatile List<EndpointFactory> endpoints;
  private volatile List<Feed> configured;
  private final VipWatch.Host host;
  private final ClusterServices services;
  private final SessionTable table;
  private final NodeLifecycle lifecycle;
  private final List<NodeChange.Listener> listeners = new CopyOnWriteArrayList<>();
  private final List<StatusPart> beside = new CopyOnWriteArrayList<>();

  /**
   * A node that is not started yet.
   *
   * @param config what it is to be
   * @param log the log it replicates through; closed with the node
   * @param endpoints what opens its local ends; none on a witness
   */
  public SyncNode(NodeConfig config, ReplicatedLog log, List<EndpointFactory> endpoints) {
    this(config, log, endpoints, List.of());
  }

  /**
   * The same, with more in its log than the table.
   *
   * @param services the same on every member, witnesses too; entries for them wait for those that
   *     have them not yet
   */
  public SyncNode(
      NodeConfig config,
      ReplicatedLog log,
      List<EndpointFactory> endpoints,
      List<ClusterService> services) {
    this(config, log, endpoints, services, NodeTuning.defaults(), VipWatch.Host.KERNEL);
  }

  SyncNode(
      NodeConfig config,
      ReplicatedLog log,
      List<EndpointFactory> endpoints,
      List<ClusterService> services,
      NodeTuning tuning,
      VipWatch.Host host) {
    this.config = config;
    this.raft = log;
    this.endpoints = List.copyOf(endpoints);
    this.configured = config.feeds();
    this.services = new ClusterServices(services);
    this.table = new SessionTable(this.services.all());
    this.tuning = tuning;
    this.host = host;
    this.lifecycle = new NodeLifecycle(config);
  }

  /**
   * Opens the data directory and joins the cluster; does not wait for a leader.
   *
   * @throws LogRefusedException if the directory, the address or the cluster do not allow it
   */
  public void start() throws LogRefusedException {
    NodeParts.Audience audience = new NodeParts.Audience(listeners, beside);
    lifecycle.start(
        directory ->
            new NodeParts(
                config, tuning, raft, table, services, endpoints, host, directory, audience));
  }

  /** Hears of the node's first state and of every change, if called before {@link #start}. */
  public void onChange(NodeChange.Listener listener) {
    listeners.add(listener);
  }

  /** Shows something that works beside the node in its status from now on. */
  public void show(StatusPart part) {
    beside.add(part);
  }

  /** The name of the cluster that it is, or wants to be, a member of. */
  public String cluster() {
    return config.log().cluster();
  }

  /** Where the node stands. Never blocks. */
  public NodeStatus status() {
    return running().status.now();
  }

  /**
   * For how long one of the threads that the node lives on has made no progress: a moment if all is
   * well. A node that stands still for many seconds is of no use in this process. Never blocks.
   */
  public Duration stalled() {
    Duration node = running().ticks.stalled();
    Duration log = raft.stalled();
    return node.compareTo(log) > 0 ? node : log;
  }

  /** How the sinks stand that are kept current while another node leads. Never blocks. */
  public FollowedSinks followed() {
    return running().followerWrites.status();
  }

  /** How often bounds of the log were reached and strangers refused, by name. Never blocks. */
  public Map<String, Long> counters() {
    return raft.counters();
  }

  /** What the log takes on this host's disk; looks at its directory. */
  public LogFigures logFigures() {
    return raft.figures();
  }

  /** What the cluster holds, as far as this node has applied it. */
  public TableView table() {
    return table;
  }

  /**
   * Which feeds are to be live: what the configuration names and what operators started, less what
   * they stopped, as far as this node has applied it. Never blocks.
   */
  public SortedSet<Feed> wantedFeeds() {
    SortedSet<Feed> wanted = new TreeSet<>(configured);
    wanted.removeAll(table.stoppedFeeds());
    wanted.addAll(table.startedFeeds());
    return wanted;
  }

  /**
   * Exchanges what may change while a node runs: which feeds there are, what opens them, the bounds
   * of the table, which sinks are kept current, and whom the configuration names as members, which
   * is held against the log. A feed that is opened anew is written and collected from the
   * beginning, like one that an operator starts.
   *
   * @param next of which these are taken; the rest stays as it was at the start
   * @param kinds what opens local ends from now on
   * @param again which of the live feeds are to be opened anew
   */
  public void exchange(NodeConfig next, List<EndpointFactory> kinds, Predicate<Feed> again) {
    NodeParts now = running();
    endpoints = List.copyOf(kinds);
    configured = next.feeds();
    now.exchange(next, endpoints, again);
  }

  /** Hears of every entry that is applied here, from now on. */
  public void onApplied(TableListener listener) {
    table.onApplied(listener);
  }

  /** Hears of nothing more; a call that has begun still ends. */
  public void noMore(TableListener listener) {
    table.noMore(listener);
  }

  /**
   * Writes the table into this host's Pound and kernel. One write at a time: a second one waits.
   *
   * @return the report; never fails but for an unexpected error
   */
  public CompletableFuture<WriteReport> write(WriteRequest request) {
    return running().writes.write(request);
  }

  /**
   * Commits an operator's wish.
   *
   * @return done when this node has applied it; or fails with {@link LogUnavailableException}, or
   *     with {@link IllegalArgumentException} if it cannot be committed at all, or with {@link
   *     UnknownFarmException} if it stops or clears a farm that nobody knows
   */
  public CompletableFuture<Void> execute(Entry.Operation operation) {
    return running().operatorCommands.execute(operation);
  }

  /**
   * Drops records from the cluster, and from the kernel's tables of every member that is up; a
   * Pound keeps its sessions, for it knows no way to delete them.
   *
   * @param kind of this kind
   * @param scope of this farm or table alone; null for all of the kind
   * @return how many rows each of this host's tables lost; or fails as {@link #execute} does, or
   *     with an {@link java.io.IOException} if the cluster was cleared but a table could not be
   */
  public CompletableFuture<SortedMap<Scope, Integer>> clear(Kind kind, @Nullable Scope scope) {
    return running().operatorCommands.clear(kind, scope);
  }

  /**
   * Makes the cluster forget records: deletes them on all members, takes them out of the kernel's
   * tables of those that are up, and moves every member's log and snapshot on until no file holds
   * what was before. A Pound keeps its sessions, and files that operators saved are theirs. Blocks,
   * for some seconds.
   *
   * @param which of the records that are held now
   * @param dryRun whether to count them and do nothing
   * @throws LogUnavailableException if it is not known to be done: purge again
   */
  public PurgeReport purge(Predicate<SessionRecord> which, boolean dryRun)
      throws LogUnavailableException, InterruptedException {
    return running().purges.purge(which, dryRun);
  }

  /**
   * Saves what the cluster holds: a barrier, then the records of one index. Blocks.
   *
   * @param to takes the bytes of a {@link SavedTable}; flushed, not closed
   * @return what the file begins with
   * @throws LogUnavailableException without a majority; nothing was written
   * @throws java.io.IOException as {@code to} does
   */
  public SavedTable save(OutputStream to)
      throws IOException, LogUnavailableException, InterruptedException {
    return running().snapshots.save(to, key -> false).orElseThrow();
  }

  /**
   * The same, but for a table with keys that must not be told.
   *
   * @param withheld whether a key must not be told
   * @return empty if there is one: nothing was written then
   */
  public Optional<SavedTable> save(OutputStream to, Predicate<SessionKey> withheld)
      throws IOException, LogUnavailableException, InterruptedException {
    return running().snapshots.save(to, withheld);
  }

  /**
   * Replaces the table, on all members, by a saved one, but for records that changed after the
   * save. The table stays as it is until everything is there. Blocks, for as long as the stream
   * comes and is committed; one restore at a time.
   *
   * @param otherCluster whether the table of a cluster of another name is taken
   * @throws io.ssyncd.table.UnusableSnapshotException if the bytes are damaged; says where
   * @throws RestoreRefusedException if they are whole, but not for here
   * @throws LogUnavailableException if it is not known to be committed: restore again
   */
  public RestoreReport restore(InputStream from, boolean otherCluster)
      throws IOException, RestoreRefusedException, LogUnavailableException, InterruptedException {
    return running().snapshots.restore(from, otherCluster);
  }

  /**
   * Drops what a restore that was broken off has gathered, which is shown as a warning. Blocks.
   *
   * @return whether there was any
   */
  public boolean abandonRestore() throws LogUnavailableException, InterruptedException {
    return running().snapshots.abandon();
  }

  /**
   * Has every member note its digest at one entry of the log, and compares them.
   *
   * @return the comparison, in which members out of reach are named; or fails with {@link
   *     LogUnavailableException}
   */
  public CompletableFuture<DigestReport> compareDigests() {
    return running().digests.compare();
  }

  /**
   * Finds out which records two members hold otherwise, at one entry of the log. Blocks.
   *
   * @param most how many differing records are wanted, up to {@link TableDiffs#MAX_RECORDS}
   * @throws IllegalArgumentException if these are not two members
   * @throws LogUnavailableException if no entry can be committed, or one of them does not answer
   */
  public TableDiff diff(String first, String second, int most)
      throws LogUnavailableException, InterruptedException {
    return running().diffs.compare(first, second, most);
  }

  /**
   * Opens a way into the log for records that no source of this host tells of, such as those of
   * another cluster. Only the leader has one.
   *
   * @param name what they come from, for the log
   * @return the way; or fails with {@link LogUnavailableException}, naming who leads
   */
  public CompletableFuture<RecordImport> beginImport(String name) {
    return running().imports.begin(name);
  }

  /**
   * What this member's log still tells of some records. Blocks, for seconds if the log is long.
   *
   * @param who whose records
   * @param mostChanges how many changes of each are told, up to {@link Histories#MAX_CHANGES}
   * @throws LogUnavailableException if the log is not running, or too many read it
   */
  public LogHistory history(Predicate<SessionKey> who, int mostChanges)
      throws LogUnavailableException, InterruptedException {
    List<SessionKey> held =
        find(who, Histories.MAX_RECORDS).stream().map(SessionRecord::key).toList();
    return running().histories.read(who, held, mostChanges);
  }

  /** The records that the table holds of somebody, as many as are wanted at most. */
  public List<SessionRecord> find(Predicate<SessionKey> who, int most) {
    List<SessionRecord> found = new ArrayList<>();
    for (Scope scope : table.counts().keySet()) {
      for (SessionRecord record : table.records(scope)) {
        if (found.size() < most && who.test(record.key())) {
          found.add(record);
        }
      }
    }
    return found;
  }

  /** Returns the VIP, last contact, version and uptime of each member. Never blocks. */
  public List<NodeStatus.MemberDetails> memberDetails() {
    return running().members.details();
  }

  /** The last changes of leader that this node saw, the newest first. Never blocks. */
  public List<LeaderChange> leaderChanges() {
    return running().leaders.newest();
  }

  /** How many changes of records were applied since this process started. Never blocks. */
  public long mutations() {
    return table.mutations();
  }

  /**
   * Whether a record's key is somebody's secret, such as a password; where this host does not know
   * how the service of a session knows its clients, it counts as one. Never blocks.
   */
  public boolean isSecret(SessionKey key) {
    return running().feeds.isSecret(key);
  }

  /** The kinds of records that this node was set up for. */
  public List<EndpointFactory> kinds() {
    return endpoints;
  }

  /** What the processes of this host know of records. */
  public HostRecords known() {
    return running().feeds;
  }

  /**
   * Hands leadership to a member; on a follower, asks the leader to.
   *
   * @param member whom to; null for the reachable voter that traffic comes to, or that is furthest
   * @return done when that member leads; or fails with {@link LogUnavailableException}, or with
   *     {@link IllegalArgumentException} if it cannot lead
   */
  public CompletableFuture<Void> transfer(@Nullable String member) {
    return running().leadershipControl.transferTo(member);
  }

  /**
   * Checks whether a planned {@link #transfer} should start now. It should wait for a target that
   * is catching up, and should not go to one that is less ready than the leader. Never blocks.
   *
   * @param member the target; null for the best other member
   */
  public TransferCheck checkTransfer(@Nullable String member) {
    return running().transferChecks.check(member);
  }

  /**
   * The member that this node would hand leadership on to at once if it got it, because it could
   * not serve what that one can; empty if it would keep it. Never blocks.
   */
  public Optional<String> betterLeader() {
    return Optional.ofNullable(running().transfers.better());
  }

  /** Whether {@link #takeOutOfService} holds. Never blocks. */
  public boolean isOutOfService() {
    return running().outOfService.is();
  }

  /**
   * Has this node stand aside, or no longer: it votes and replicates, and neither leads nor draws
   * the address; if it leads now, it hands leadership on as soon as another member can lead. That
   * holds until it is ended, after a restart too.
   *
   * @throws IllegalArgumentException if this is a witness, which serves nobody
   * @throws IOException if it could not be kept; nothing has changed then
   */
  public void takeOutOfService(boolean out) throws IOException {
    running().leadershipControl.setMaintenanceMode(out);
  }

  /**
   * Takes a member into the cluster, or gives one a new address; see {@link
   * ReplicatedLog#addMember}.
   */
  public CompletableFuture<Void> addMember(String name, LogConfig.MemberAddress address) {
    NodeParts unused = running();
    return raft.addMember(name, address);
  }

  /** Takes a member out of the cluster; see {@link ReplicatedLog#removeMember}. */
  public CompletableFuture<Void> removeMember(String name, boolean force) {
    NodeParts unused = running();
    return raft.removeMember(name, force);
  }

  /** Completes with the reason when the node has halted and cannot go on in this process. */
  public CompletableFuture<String> halted() {
    return lifecycle.haltReason();
  }

  /**
   * Commits what its sources have said, hands leadership on where it can, stops the feeds and
   * leaves. Waits for that, within bounds; may be called more than once.
   */
  @Override
  public void close() {
    lifecycle.close();
  }

  private NodeParts running() {
    return lifecycle.requireStarted();
  }

  /** Whether clears are carried out here already, for tests. */
  boolean clearsAreReady() {
    return running().clears.isReady();
  }

  /** What was ingested, for tests. */
  IngestCounters ingested() {
    return running().leaderTerms.ingested();
  }
}
