package io.ssyncd.node;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.ReplicaState;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.internal.LogFigures;
import io.ssyncd.node.admin.BackupFile;
import io.ssyncd.node.base.DataDirectory;
import io.ssyncd.node.base.MaintenanceModeFlag;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.base.NodeTuning;
import io.ssyncd.node.clock.ClusterTimeFile;
import io.ssyncd.node.diff.TableDiff;
import io.ssyncd.node.diff.internal.TableDiffs;
import io.ssyncd.node.handover.VerifiedHandovers;
import io.ssyncd.node.history.Histories;
import io.ssyncd.node.history.LogHistory;
import io.ssyncd.node.internal.FollowedSinks;
import io.ssyncd.node.internal.LeaderChange;
import io.ssyncd.node.internal.LeadershipTransferDecision;
import io.ssyncd.node.internal.NodeChangeListener;
import io.ssyncd.node.internal.PurgeReport;
import io.ssyncd.node.internal.RecordImport;
import io.ssyncd.node.internal.RestoreRefusedException;
import io.ssyncd.node.internal.RestoreReport;
import io.ssyncd.node.internal.StatusPart;
import io.ssyncd.node.internal.UnknownFarmException;
import io.ssyncd.node.internal.WriteReport;
import io.ssyncd.node.internal.WriteRequest;
import io.ssyncd.node.lifecycle.NodeComponents;
import io.ssyncd.node.lifecycle.NodeShutdown;
import io.ssyncd.node.peer.ServingRank;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.service.ClusterServiceRegistry;
import io.ssyncd.node.status.Reporting;
import io.ssyncd.node.time.ClusterTime;
import io.ssyncd.node.time.WallClockOutput;
import io.ssyncd.node.vip.VipWatch;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import io.ssyncd.table.state.SavedTable;
import io.ssyncd.table.state.SessionTable;
import io.ssyncd.table.state.TableListener;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One cluster member. It combines the replicated state, the Raft log, and the sources and sinks for
 * the local proxies and kernel. For a replicated map, use {@code io.ssyncd.embed.ClusterMember}
 * instead.
 *
 * <p>Thread-safe.
 *
 * <p>The methods {@code start}, {@code diff} and {@code close} block the caller. All other methods
 * of the public API return immediately, some of them with a future. Listeners and future callbacks
 * run on the library's own threads, so move slow work to another thread, for example with {@code
 * thenApplyAsync}.
 */
public final class SyncNode implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(SyncNode.class);

  private final MemberRuntime runtime;
  private final NodeConfig config;
  private final NodeTuning tuning;
  private final ReplicatedLog raft;
  private volatile List<EndpointFactory> endpoints;
  private volatile List<Feed> configured;
  private final VipWatch.HostNetworkState host;
  private final ClusterServiceRegistry services;
  private final SessionTable table;
  private final ClusterTime time;
  private final WallClockOutput output;
  private final CompletableFuture<String> haltReason = new CompletableFuture<>();
  private final AtomicBoolean startCalled = new AtomicBoolean();
  private final AtomicBoolean closeCalled = new AtomicBoolean();
  private final List<NodeChangeListener> listeners = new CopyOnWriteArrayList<>();
  private final List<StatusPart> statusParts = new CopyOnWriteArrayList<>();

  /**
   * Null before the start and after a failed one. It stays set after {@link #close}, so that the
   * last status can still be read.
   */
  private volatile @Nullable NodeComponents components;

  /**
   * Creates a member without starting it.
   *
   * @param config the member's configuration
   * @param log the Raft log, which is closed with the member
   * @param endpoints the factories for local sources and sinks; empty on a witness
   */
  public SyncNode(NodeConfig config, ReplicatedLog log, List<EndpointFactory> endpoints) {
    this(config, log, endpoints, List.of());
  }

  /**
   * Creates a member whose Raft log also carries the entries of additional state machines, such as
   * the one for file sets.
   *
   * @param services the additional state machines, which must be the same on every member,
   *     including witnesses. No entry is proposed for a state machine until all members have it
   */
  public SyncNode(
      NodeConfig config,
      ReplicatedLog log,
      List<EndpointFactory> endpoints,
      List<ClusterService> services) {
    this(
        MemberRuntime.system(),
        config,
        log,
        endpoints,
        services,
        NodeTuning.defaults(),
        VipWatch.HostNetworkState.KERNEL);
  }

  SyncNode(
      MemberRuntime runtime,
      NodeConfig config,
      ReplicatedLog log,
      List<EndpointFactory> endpoints,
      List<ClusterService> services,
      NodeTuning tuning,
      VipWatch.HostNetworkState host) {
    this.runtime = runtime;
    this.config = config;
    this.raft = log;
    this.endpoints = List.copyOf(endpoints);
    this.configured = config.feeds();
    this.services = new ClusterServiceRegistry(runtime, services);
    this.time = new ClusterTime(runtime.hostClock(), this::timeOrigin);
    this.table = new SessionTable(this.services.servicesByCode(), time::upperBoundMs);
    this.output = new WallClockOutput(time, table);
    this.tuning = tuning;
    this.host = host;
  }

  /**
   * Creates a member whose Raft log takes its settings from {@link NodeConfig#log}.
   *
   * @param logFactory normally {@code AtomixLog::new}
   */
  public static SyncNode create(
      NodeConfig config,
      Function<LogConfig, ReplicatedLog> logFactory,
      EndpointFactory... endpoints) {
    return new SyncNode(config, logFactory.apply(config.log()), List.of(endpoints));
  }

  /**
   * Opens the data directory and joins the cluster, without waiting for a leader.
   *
   * @throws LogRefusedException if the data directory or network address is unusable, the cluster
   *     rejects this member, another member's release is too old, or the {@code LogConfig} has no
   *     TLS, key or choice of plain text
   */
  public void start() throws LogRefusedException {
    startWithClock(OptionalLong.empty());
  }

  /**
   * @param backupAheadOfWallMs how far the times in a restored backup are ahead of the wall clock
   */
  private void startWithClock(OptionalLong backupAheadOfWallMs) throws LogRefusedException {
    if (!startCalled.compareAndSet(false, true)) {
      throw new IllegalStateException("This SyncNode has already been started.");
    }
    raft.checkBeforeStart();
    List<EndpointFactory> factories = endpoints;
    MemberContext context = openContext(factories);
    backupAheadOfWallMs.ifPresent(new ClusterTimeFile(runtime, config.dataDirectory())::reset);
    NodeComponents created =
        new NodeComponents(
            context,
            services,
            factories,
            host,
            new Reporting.Extensions(listeners, statusParts),
            haltReason::complete);
    components = created;
    try {
      created.startRaftLog();
    } catch (LogRefusedException | RuntimeException e) {
      components = null;
      new NodeShutdown(created).closeComponents();
      throw e;
    }
    created.openEndpointsAndStartPeriodicTasks();
  }

  private MemberContext openContext(List<EndpointFactory> factories) throws LogRefusedException {
    boolean alone = config.log().pairing().filter(LogConfig.Pairing::alone).isPresent();
    DataDirectory directory =
        DataDirectory.open(config.dataDirectory(), cluster(), config.name(), alone);
    factories.forEach(EndpointFactory::prepareToOpen);
    MaintenanceModeFlag maintenanceMode = new MaintenanceModeFlag(config.dataDirectory());
    MemberContext.Loops threads = MemberContext.Loops.of(runtime, config.name());
    return new MemberContext(
        runtime, config, tuning, raft, table, time, directory, maintenanceMode, threads);
  }

  /**
   * Like {@link #start()}, but forms a new cluster with the state in a file from {@link #save}. A
   * majority of the configured members must start with the same file, which must stay in place
   * until they have a leader. The file is ignored if this member already belongs to a cluster, or
   * finds a running one.
   *
   * @throws LogRefusedException also if the file is needed but unusable; nothing was changed
   * @hidden
   */
  public void start(Path backup) throws LogRefusedException {
    startWithClock(BackupFile.restoreIfEmpty(backup, raft, services.servicesByCode().keySet()));
  }

  /**
   * Registers a listener for state changes. A listener registered before {@link #start} also
   * receives the initial state.
   *
   * @hidden
   */
  public void onChange(NodeChangeListener listener) {
    listeners.add(listener);
  }

  /**
   * Adds a component's warnings and queues to this member's status.
   *
   * @hidden
   */
  public void show(StatusPart part) {
    statusParts.add(part);
  }

  /** Returns the configured cluster name. */
  public String cluster() {
    return config.log().cluster();
  }

  /** Returns the cluster's identity; see {@link ReplicatedLog#identity}. */
  public Optional<String> clusterIdentity() {
    return raft.identity();
  }

  /** Returns this member's current status. Never blocks. */
  public NodeStatus status() {
    return started().reporting().currentStatus();
  }

  /**
   * Returns the longest time for which an essential thread has made no progress; normally close to
   * zero. A stall of many seconds means that the process should be restarted. Never blocks.
   *
   * @hidden
   */
  public Duration stalled() {
    Duration node = started().timeSinceLastTick();
    Duration raftLog = raft.stalled();
    return node.compareTo(raftLog) > 0 ? node : raftLog;
  }

  /**
   * Returns how closely this host's proxies and kernel have followed the replicated state. While
   * this member is a follower, it periodically writes the replicated records to both (standby
   * sync). Never blocks.
   *
   * @hidden
   */
  public FollowedSinks followed() {
    return started().replication().syncs().standbySyncStatus();
  }

  /**
   * Returns the Raft log's event counters by name. They count how often a limit was exceeded, and
   * how often a peer was rejected because it did not authenticate. Never blocks.
   *
   * @hidden
   */
  public Map<String, Long> counters() {
    return raft.counters();
  }

  /**
   * Returns the Raft log's disk usage. Reads the log directory.
   *
   * @hidden
   */
  public LogFigures logFigures() {
    return raft.figures();
  }

  /**
   * Returns the longest flush of the Raft log's disk in the last 15 s. Never blocks.
   *
   * @hidden
   */
  public Duration longestLogFlush() {
    return raft.longestFlush();
  }

  /** Returns the replicated state as applied on this member, with wall-clock times. */
  public TableView table() {
    return output.table();
  }

  /**
   * Returns this member's copy of the cluster time.
   *
   * @hidden
   */
  public ClusterTime time() {
    return time;
  }

  /** Returns the replicated state in cluster time. For tests. */
  SessionTable rawTable() {
    return table;
  }

  private long timeOrigin() {
    return table.timeOrigin();
  }

  /** Returns whether {@link #table} follows the cluster, may be behind, or is no longer updated. */
  public ReplicaState replicaState() {
    return raft.replicaState();
  }

  /**
   * Returns the feeds (farms, and groups of kernel tables or maps) that should be replicated. A
   * feed is included if it is configured or an operator has started it, unless an operator has
   * stopped it. Uses the local replica and never blocks.
   *
   * @hidden
   */
  public SortedSet<Feed> wantedFeeds() {
    SortedSet<Feed> wanted = new TreeSet<>(configured);
    wanted.removeAll(table.stoppedFeeds());
    wanted.addAll(table.startedFeeds());
    return wanted;
  }

  /**
   * Exchanges the running configuration for a reloaded one. This updates the replicated farms, the
   * factories that open access to the proxies and the kernel, the record limits, the standby sync
   * settings, and the expected member list. If a farm is reopened, all its sessions are written to
   * its proxy and read from the proxy again.
   *
   * @param next the new configuration; settings that are not listed here keep their startup values
   * @param kinds the factories for local sources and sinks from now on
   * @param shouldReopen selects the farms, or groups of tables or maps, to close and reopen
   * @hidden
   */
  public void exchange(NodeConfig next, List<EndpointFactory> kinds, Predicate<Feed> shouldReopen) {
    NodeComponents currentParts = started();
    endpoints = List.copyOf(kinds);
    configured = next.feeds();
    currentParts.reconfigure(next, endpoints, shouldReopen);
  }

  /**
   * Registers a listener for every log entry that this member applies from now on.
   *
   * @hidden
   */
  public void onApplied(TableListener listener) {
    output.addListener(listener);
  }

  /**
   * Unregisters a listener that was passed to {@link #onApplied}, so that it receives no more log
   * entries. A callback that is already running still completes.
   *
   * @hidden
   */
  public void noMore(TableListener listener) {
    output.removeListener(listener);
  }

  /**
   * Writes the replicated state to this host's proxies and kernel. Concurrent requests run one at a
   * time.
   *
   * @return the report; the future fails only on an internal error
   * @hidden
   */
  public CompletableFuture<WriteReport> write(WriteRequest request) {
    return started().commands().writer().write(request);
  }

  /**
   * Commits an operator's command to the Raft log.
   *
   * @return a future that completes when this member has applied the command. The future fails with
   *     {@link LogUnavailableException}, with {@link IllegalArgumentException} if the command is
   *     invalid, or with {@link UnknownFarmException} if it stops or clears an unknown farm.
   * @hidden
   */
  public CompletableFuture<Void> execute(Entry.Operation operation) {
    return started().commands().execute(operation);
  }

  /**
   * Deletes records from the replicated state and from the stick tables and kernel tables of every
   * running member. Pound keeps its sessions, because its session socket cannot delete them.
   *
   * @param kind the record kind to clear
   * @param scope the farm, table or map to clear; null for all of the kind
   * @return the number of rows removed from each local table. The future fails like {@link
   *     #execute}, or with an {@link java.io.IOException} if only a local table could not be
   *     cleared.
   * @hidden
   */
  public CompletableFuture<SortedMap<Scope, Integer>> clear(Kind kind, @Nullable Scope scope) {
    return started().commands().clear(kind, scope);
  }

  /**
   * Erases records permanently. Deletes them from the replicated state and from the stick tables
   * and kernel tables of running members, then compacts every member's Raft log so that no file
   * contains them. Pound keeps a session unless it was restored through the control socket and has
   * not been used since. Snapshot files saved by operators are not affected. Blocks for several
   * seconds.
   *
   * @param recordFilter selects among the current records
   * @param dryRun whether to only count the matching records
   * @throws LogUnavailableException if the outcome is unknown; repeat the purge
   * @hidden
   */
  public PurgeReport purge(Predicate<SessionRecord> recordFilter, boolean dryRun)
      throws LogUnavailableException, InterruptedException {
    return purge(recordFilter, Set.of(), dryRun);
  }

  /**
   * Like {@link #purge(Predicate, boolean)}, but also deletes keys whether or not the cluster has
   * their records, because a balancer can have an entry that is not replicated. The report counts
   * only the keys that were found.
   *
   * @hidden
   */
  public PurgeReport purge(
      Predicate<SessionRecord> recordFilter, Set<SessionKey> keys, boolean dryRun)
      throws LogUnavailableException, InterruptedException {
    return started().commands().purges().purge(recordFilter, keys, dryRun);
  }

  /**
   * Deletes keys from the replicated state and from every balancer's tables, whether or not the
   * cluster has their records. Unlike {@link #purge}, this reads no other record and erases no
   * disk. Blocks until the reachable balancers have deleted the keys.
   *
   * @return the balancers that have done so count as done
   * @hidden
   */
  public PurgeReport unban(Collection<SessionKey> keys)
      throws LogUnavailableException, InterruptedException {
    return started().commands().purges().unban(keys);
  }

  /**
   * Returns this member's endpoint for stick tables or overrides, if it is open. Do not close it.
   *
   * @hidden
   */
  public Optional<Endpoint> endpointOf(Kind kind) {
    return Optional.ofNullable(started().replication().feeds().clusterAwareEndpoint(kind));
  }

  /**
   * Deletes overrides, so that all balancers return to the configured values. Unlike {@link
   * #purge}, it leaves the Raft log as it is. Blocks.
   *
   * @param dryRun whether to only count the matching overrides
   * @return the number of matching overrides in each backend or file
   * @throws LogUnavailableException if the outcome is unknown; repeat the reset
   * @hidden
   */
  public SortedMap<Scope, Integer> resetOverrides(Predicate<SessionRecord> filter, boolean dryRun)
      throws LogUnavailableException, InterruptedException {
    return started().commands().resetOverrides(filter, dryRun);
  }

  /**
   * Saves a consistent snapshot of the records and the cluster services' state. First blocks until
   * this member has applied every log entry that was committed before the call.
   *
   * @param to receives the bytes of a {@link SavedTable}; flushed, but not closed
   * @param withheld tests whether a key must not be disclosed
   * @return the header of the snapshot, or empty if such a key exists and nothing was written
   * @throws LogUnavailableException if there is no quorum; nothing was written
   * @hidden
   */
  public Optional<SavedTable> save(OutputStream to, Predicate<SessionKey> withheld)
      throws IOException, LogUnavailableException, InterruptedException {
    return started().commands().backups().save(to, withheld);
  }

  /**
   * Like {@link #save(OutputStream, Predicate)}, but needs no quorum. Without one, it saves the
   * result of all entries in this member's log. That may lack the latest changes, and may include
   * changes that were proposed but never confirmed.
   *
   * @throws LogUnavailableException if this member has no replicated state yet
   * @hidden
   */
  public Optional<SavedTable> saveLocalReplica(OutputStream to, Predicate<SessionKey> withheld)
      throws IOException, LogUnavailableException {
    return started().commands().backups().saveLocalReplica(to, withheld);
  }

  /**
   * Atomically replaces the records on all members with those in a saved snapshot, keeping records
   * that changed after the save. Blocks until that is committed; only one restore runs at a time.
   *
   * @param otherCluster whether to accept a snapshot from a cluster with a different name
   * @param includedOverrides the override kinds to restore; the others stay as they are
   * @throws io.ssyncd.table.state.UnusableSnapshotException if the snapshot is damaged
   * @throws RestoreRefusedException if the snapshot is intact but does not fit this cluster
   * @throws LogUnavailableException if the outcome is unknown; repeat the restore
   * @hidden
   */
  public RestoreReport restore(InputStream from, boolean otherCluster, Set<Kind> includedOverrides)
      throws IOException, RestoreRefusedException, LogUnavailableException, InterruptedException {
    return started().commands().backups().restore(from, otherCluster, includedOverrides);
  }

  /**
   * Abandons an interrupted snapshot restore. The members discard the records that they have
   * received for it, and its status warning is cleared. Blocks.
   *
   * @return whether an unfinished restore existed
   * @hidden
   */
  public boolean abandonRestore() throws LogUnavailableException, InterruptedException {
    return started().commands().backups().abandonUnfinishedRestoreIfAny();
  }

  /**
   * Compares the checksums of all members' replicated state at one log index.
   *
   * @return a report that also names unreachable members; the future may fail with {@link
   *     LogUnavailableException}
   */
  public CompletableFuture<DigestReport> compareDigests() {
    return started().cluster().digests().compareMemberDigests();
  }

  /**
   * Finds the records that differ between two members at one log index. Blocks.
   *
   * @param maxRecords the maximum number of records to list, up to {@link TableDiffs#MAX_RECORDS}
   * @throws IllegalArgumentException if the names are not two different members
   * @throws LogUnavailableException if no entry can be committed or a member does not respond
   */
  public TableDiff diff(String first, String second, int maxRecords)
      throws LogUnavailableException, InterruptedException {
    return output.convert(started().commands().diffs().compare(first, second, maxRecords));
  }

  /**
   * Starts an import of external records, such as those of another cluster. Works only on the
   * leader.
   *
   * @param name the origin of the records, for log messages
   * @return the import; on a follower, the future fails with a {@link LogUnavailableException} that
   *     names the leader
   * @hidden
   */
  public CompletableFuture<RecordImport> beginImport(String name) {
    return started().commands().beginImportIfLeader(name);
  }

  /**
   * Returns the change history of records from this member's Raft log. May block for seconds if the
   * log is long.
   *
   * @param keyFilter selects the records by key
   * @param maxChanges the maximum number of changes per record, up to {@link Histories#MAX_CHANGES}
   * @throws LogUnavailableException if the log is not running or too many queries are waiting
   * @hidden
   */
  public LogHistory history(Predicate<SessionKey> keyFilter, int maxChanges)
      throws LogUnavailableException, InterruptedException {
    List<SessionKey> held =
        find(keyFilter, Histories.MAX_RECORDS).stream().map(SessionRecord::key).toList();
    return output.convert(started().commands().histories().read(keyFilter, held, maxChanges));
  }

  /**
   * Visits the entries of HAProxy's summed tables, which are not replicated records. The visitor
   * also receives the name of the balancer that counted each one.
   *
   * @hidden
   */
  public void visitSummedCounters(BiConsumer<String, SessionRecord> visitor) {
    started()
        .replication()
        .feeds()
        .visitCounters(
            (member, entry) -> visitor.accept(member == null ? config.name() : member, entry));
  }

  /**
   * Returns why this balancer should receive no clients, or empty if it should. Only maintenance
   * mode, faults of the local proxy and the lack of the cluster's state count. Never blocks.
   *
   * @hidden
   */
  public Optional<String> findReasonToWithdraw() {
    return started().health().findReasonToWithdraw();
  }

  /**
   * Returns how well this balancer would serve clients. Never blocks.
   *
   * @hidden
   */
  public ServingRank servingRank() {
    return started().health().servingRank();
  }

  /**
   * Returns up to {@code maxRecords} replicated records whose keys match the filter.
   *
   * @hidden
   */
  public List<SessionRecord> find(Predicate<SessionKey> keyFilter, int maxRecords) {
    List<SessionRecord> found = new ArrayList<>();
    for (Scope scope : table.counts().keySet()) {
      for (SessionRecord record : table().records(scope)) {
        if (found.size() < maxRecords && keyFilter.test(record.key())) {
          found.add(record);
        }
      }
    }
    return found;
  }

  /**
   * Returns, for each member, whether it holds the VIP, the time since its last response, its
   * ssyncd version and its uptime. Never blocks.
   *
   * @hidden
   */
  public List<NodeStatus.MemberDetails> memberDetails() {
    return started().cluster().members().listMemberDetails();
  }

  /**
   * Returns the recent leader changes that this member observed, newest first. Never blocks.
   *
   * @hidden
   */
  public List<LeaderChange> leaderChanges() {
    return started().reporting().leaderChanges();
  }

  /**
   * Returns the number of record changes applied since the daemon started. Never blocks.
   *
   * @hidden
   */
  public long mutations() {
    return table.mutations();
  }

  /**
   * Returns whether a record's key may contain a secret, such as a password. A session key counts
   * as secret if this host does not know its service's session type. Never blocks.
   *
   * @hidden
   */
  public boolean isSecret(SessionKey key) {
    return started().replication().feeds().mayContainSecret(key);
  }

  /**
   * Returns one factory for each enabled kind of record, such as Pound sessions or xt_recent
   * entries. The factory opens access to those records on this host.
   *
   * @hidden
   */
  public List<EndpointFactory> kinds() {
    return endpoints;
  }

  /**
   * Returns a translator between replicated records and the form in which they are known to this
   * host's proxy. For example, Pound identifies a service by its position in pound.cfg, whereas the
   * cluster uses a stable ID.
   *
   * @hidden
   */
  public HostRecords known() {
    return started().replication().feeds();
  }

  /**
   * Transfers leadership to a member (Ongaro's dissertation, section 3.10). A follower forwards the
   * request to the leader.
   *
   * @param member the successor; null selects the best reachable member
   * @return a future that completes when the successor leads. The future fails with {@link
   *     LogUnavailableException}, or with {@link IllegalArgumentException} if the member is not
   *     eligible.
   */
  public CompletableFuture<Void> transfer(@Nullable String member) {
    return started().leadership().transferTo(member);
  }

  /**
   * Checks whether a planned {@link #transfer} should start now. A transfer should wait while the
   * successor is catching up, and should be refused if the successor is less ready than the leader.
   * Never blocks.
   *
   * @param member the successor; null selects the best other member
   * @hidden
   */
  public LeadershipTransferDecision checkLeadershipTransfer(@Nullable String member) {
    return started().leadership().checkTransfer(member);
  }

  /**
   * Returns the handovers of {@code ssyncdctl}, which verify that the VIP follows.
   *
   * @hidden
   */
  public VerifiedHandovers verifiedHandovers() {
    return started().leadership().verifiedHandovers();
  }

  /**
   * Returns whether this member is in maintenance mode; see {@link #takeOutOfService}. Never
   * blocks.
   *
   * @hidden
   */
  public boolean isOutOfService() {
    return started().isInMaintenanceMode();
  }

  /**
   * Turns maintenance mode on or off. In maintenance mode, the member votes and replicates, but
   * gives up leadership and the VIP as soon as another member can lead. The mode persists across
   * restarts.
   *
   * @param out true to enter maintenance mode, false to leave it
   * @throws IllegalArgumentException if this member is a witness
   * @throws IOException if the mode could not be saved; the mode is then unchanged
   * @hidden
   */
  public void takeOutOfService(boolean out) throws IOException {
    started().setMaintenanceMode(out);
  }

  /** Adds a member to the cluster, or changes its address; see {@link ReplicatedLog#addMember}. */
  public CompletableFuture<Void> addMember(String name, LogConfig.MemberAddress address) {
    NodeComponents unused = started();
    return raft.addMember(name, address);
  }

  /** Removes a member from the cluster; see {@link ReplicatedLog#removeMember}. */
  public CompletableFuture<Void> removeMember(String name, boolean force) {
    NodeComponents unused = started();
    return raft.removeMember(name, force);
  }

  /**
   * Returns a future that completes with the reason when a fatal error halts this member. Keep the
   * future instead of polling this method, because each one stays in memory until then.
   */
  public CompletableFuture<String> halted() {
    return haltReason.copy();
  }

  /**
   * Commits pending local changes, transfers leadership if possible, and stops replication. Each
   * step has a timeout. Idempotent.
   */
  @Override
  public void close() {
    NodeComponents current = components;
    if (closeCalled.compareAndSet(false, true) && current != null) {
      new NodeShutdown(current).run();
      log.info("Member {} has stopped.", config.name());
    }
  }

  NodeComponents started() {
    NodeComponents current = components;
    if (current == null) {
      throw new IllegalStateException("This SyncNode has not been started.");
    }
    return current;
  }
}
