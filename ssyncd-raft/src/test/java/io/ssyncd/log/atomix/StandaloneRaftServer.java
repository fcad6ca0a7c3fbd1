package io.ssyncd.log.atomix;

import io.atomix.cluster.MemberId;
import io.atomix.cluster.messaging.ClusterCommunicationService;
import io.atomix.primitive.operation.PrimitiveOperation;
import io.atomix.primitive.service.ServiceConfig;
import io.atomix.protocols.raft.ReadConsistency;
import io.atomix.protocols.raft.cluster.RaftMember;
import io.atomix.protocols.raft.cluster.impl.DefaultRaftMember;
import io.atomix.protocols.raft.partition.impl.RaftServerCommunicator;
import io.atomix.protocols.raft.protocol.AppendRequest;
import io.atomix.protocols.raft.protocol.AppendResponse;
import io.atomix.protocols.raft.protocol.ConfigureRequest;
import io.atomix.protocols.raft.protocol.ConfigureResponse;
import io.atomix.protocols.raft.protocol.InstallRequest;
import io.atomix.protocols.raft.protocol.InstallResponse;
import io.atomix.protocols.raft.protocol.KeepAliveRequest;
import io.atomix.protocols.raft.protocol.PollRequest;
import io.atomix.protocols.raft.protocol.PollResponse;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.atomix.protocols.raft.protocol.RaftServerProtocol;
import io.atomix.protocols.raft.protocol.TransferRequest;
import io.atomix.protocols.raft.protocol.VoteRequest;
import io.atomix.protocols.raft.protocol.VoteResponse;
import io.atomix.protocols.raft.storage.RaftStorage;
import io.atomix.protocols.raft.storage.log.entry.CommandEntry;
import io.atomix.protocols.raft.storage.log.entry.OpenSessionEntry;
import io.atomix.protocols.raft.storage.log.entry.RaftLogEntry;
import io.atomix.protocols.raft.storage.system.Configuration;
import io.atomix.utils.concurrent.ThreadModel;
import io.atomix.utils.serializer.Serializer;
import io.ssyncd.log.Durability;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.RecordingMachine;
import io.ssyncd.log.atomix.base.AppliedIndexTracker;
import io.ssyncd.log.atomix.base.AtomixTuning;
import io.ssyncd.log.atomix.base.FatalErrorHandler;
import io.ssyncd.log.atomix.base.FlushMonitor;
import io.ssyncd.log.atomix.base.LastContactTracker;
import io.ssyncd.log.atomix.base.LocalRaftRequestHandlers;
import io.ssyncd.log.atomix.base.RaftLogEventCounters;
import io.ssyncd.log.atomix.base.RaftThreadExecutor;
import io.ssyncd.log.atomix.catchup.FollowerCatchUp;
import io.ssyncd.log.atomix.catchup.SnapshotReceiver;
import io.ssyncd.log.atomix.codec.WireFormat;
import io.ssyncd.log.atomix.disk.FreeSpace;
import io.ssyncd.log.atomix.disk.VoteAndAckFiles;
import io.ssyncd.log.atomix.guard.CommitIndexNotifier;
import io.ssyncd.log.atomix.guard.ElectionEligibility;
import io.ssyncd.log.atomix.guard.RaftConfigurationTracker;
import io.ssyncd.log.atomix.guard.SafetyEnforcingRaftProtocol;
import io.ssyncd.log.atomix.roster.Membership;
import io.ssyncd.log.atomix.roster.VotingRestrictionAfterLogLoss;
import io.ssyncd.log.atomix.server.ServerContext;
import io.ssyncd.log.atomix.statemachine.StateMachineAdapter;
import io.ssyncd.log.atomix.statemachine.StateMachineServiceType;
import io.ssyncd.log.atomix.storage.AcknowledgedIndexRecorder;
import io.ssyncd.log.atomix.storage.DiskSpaceMonitor;
import io.ssyncd.log.atomix.storage.DurabilityGate;
import io.ssyncd.log.atomix.storage.DurabilityTrackingLogWriter;
import io.ssyncd.log.atomix.storage.LogEndTracker;
import io.ssyncd.log.atomix.storage.LogFiles;
import io.ssyncd.log.atomix.storage.LogSyncer;
import io.ssyncd.log.atomix.storage.SegmentFileSyncer;
import io.ssyncd.log.atomix.storage.SnapshotTaker;
import io.ssyncd.log.internal.SnapshotGate;
import io.ssyncd.log.io.Checksums;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.LoggerFactory;

/**
 * A real Raft server, member C of a three-member cluster, without a network. The test plays members
 * A and B.
 */
public final class StandaloneRaftServer implements AutoCloseable {
  private static final long TIME = 1_700_000_000_000L;
  private static final long SESSION_MILLIS = 60_000;

  static final LogConfig.MemberAddress NOWHERE = new LogConfig.MemberAddress("127.0.0.1", 1, false);

  private final Map<String, Function<Object, CompletableFuture<Object>>> handlers =
      new ConcurrentHashMap<>();
  private final Map<String, Integer> sent = new ConcurrentHashMap<>();
  private final Map<String, Object> stubbedResponses = new ConcurrentHashMap<>();
  private final Map<MemberId, Long> sentCommitIndexes = new ConcurrentHashMap<>();

  /**
   * The test-controlled clock, in nanoseconds, that is used to measure the time since the last
   * contact with a member.
   */
  public final AtomicLong contactClock = new AtomicLong();

  /** Its clock is {@link #contactClock}, so real flushes take no time. */
  public final FlushMonitor flushes = new FlushMonitor(contactClock::get);

  /** Added to the time of each {@link #tick}. */
  public volatile Duration clockOffset = Duration.ZERO;

  public final FatalErrorHandler halt = new FatalErrorHandler(why -> {});
  public final RaftLogEventCounters counters = new RaftLogEventCounters();
  final VoteAndAckFiles ledgers;
  public final ServerContext context;
  public final LogSyncer syncer;
  public final RecordingMachine machine = new RecordingMachine();
  public final RaftStorage storage;
  final LogConfig config;
  private final SnapshotTaker taker;
  private final StateMachineServiceType type;

  /**
   * Creates a server without {@link SafetyEnforcingRaftProtocol}, so that requests reach Atomix
   * unfiltered.
   */
  public StandaloneRaftServer(Path directory, Duration election)
      throws LogRefusedException, TimeoutException {
    this(directory, election, disk(directory), false);
  }

  /**
   * Creates a server without {@link SafetyEnforcingRaftProtocol} that syncs through the given test
   * disk.
   */
  StandaloneRaftServer(Path directory, Duration election, LogSyncer.FsyncTarget disk)
      throws LogRefusedException, TimeoutException {
    this(directory, election, disk, false);
  }

  /**
   * Creates a server whose requests pass through {@link SafetyEnforcingRaftProtocol}, as in
   * production.
   */
  public static StandaloneRaftServer openGuarded(Path directory, Duration election)
      throws LogRefusedException, TimeoutException {
    return new StandaloneRaftServer(directory, election, disk(directory), true);
  }

  private static LogSyncer.FsyncTarget disk(Path directory) {
    return new SegmentFileSyncer(directory, LogFiles.PREFIX);
  }

  /**
   * @param election the election timeout; a long one keeps the server from starting elections on
   *     its own
   */
  private StandaloneRaftServer(
      Path directory, Duration election, LogSyncer.FsyncTarget disk, boolean guarded)
      throws LogRefusedException, TimeoutException {
    Map<String, LogConfig.MemberAddress> members = Map.of("A", NOWHERE, "B", NOWHERE, "C", NOWHERE);
    config =
        new LogConfig(
            "C",
            directory,
            "bare",
            new TreeMap<>(members),
            election,
            Duration.ofMillis(20),
            Durability.FSYNC);
    ledgers = VoteAndAckFiles.open(directory);

    LogFiles files = new LogFiles(config);
    LogEndTracker end =
        new LogEndTracker(ledgers.acks().acknowledgedTerm(), files.verifyAndRecoverLog(ledgers));
    AcknowledgedIndexRecorder ledger =
        new AcknowledgedIndexRecorder(disk, end, ledgers.acks(), flushes);

    syncer = new LogSyncer(ledger, Runnable::run, halt, counters);
    DurabilityGate durability = new DurabilityGate(syncer, ledger);
    Membership membership = new Membership(config);
    LastContactTracker lastContact = new LastContactTracker(contactClock::get);
    SafetyEnforcingRaftProtocol guards =
        new SafetyEnforcingRaftProtocol(
            WireFormat.serializer(),
            messaging(),
            new LocalRaftRequestHandlers(),
            lastContact,
            durability,
            flushes);
    FreeSpace space = new FreeSpace(directory, AtomixTuning.DEFAULT_MIN_FREE_BYTES);
    DiskSpaceMonitor monitor = new DiskSpaceMonitor(space, () -> {});
    storage = files.buildStorage(AtomixLogTest.SMALL.segmentBytes());
    type =
        new StateMachineServiceType(
            new StateMachineAdapter(
                machine, new AppliedIndexTracker(Runnable::run), membership, halt));
    context =
        new ServerContext(
            "C",
            MemberId.from("C"),
            membership,
            guarded ? guards : protocol(),
            storage,
            type,
            ThreadModel.SHARED_THREAD_POOL.factory(
                "bare-%d", 1, LoggerFactory.getLogger(StandaloneRaftServer.class)),
            ledgers.votes(),
            new DurabilityTrackingLogWriter.LogWriteComponents(
                end, ledger, syncer, durability, flushes, counters, monitor, halt));
    context.setElectionTimeout(election);
    guards.pausePreVotesWhile(context::isAwaitingSlowVotes);
    guards.setCatchUp(
        new FollowerCatchUp(context, protocol(), lastContact, counters, space),
        new SnapshotReceiver(context, space, SnapshotGate.OPEN));
    guards.setElectionEligibility(
        new ElectionEligibility(
            context,
            new RaftConfigurationTracker(config, context),
            new VotingRestrictionAfterLogLoss(config),
            new CommitIndexNotifier(context, guards::sendAppendWithoutLogSync),
            lastContact));
    taker =
        new SnapshotTaker(
            context,
            type.stateMachineAdapter(),
            space,
            monitor,
            Long.MAX_VALUE,
            () -> Long.MAX_VALUE,
            CompletableFuture::new,
            halt);
    new RaftThreadExecutor(context)
        .runAndWait(
            () -> {
              context.setTerm(ledgers.highestTerm());
              if (context.getCluster().getConfiguration() == null) {
                context.getCluster().configure(configuration());
              }
              context.transition(RaftMember.Type.ACTIVE);
            },
            Duration.ofSeconds(10));
  }

  private static Configuration configuration() {
    Instant now = Instant.now();
    Set<RaftMember> members =
        Stream.of("A", "B", "C")
            .map(name -> new DefaultRaftMember(MemberId.from(name), RaftMember.Type.ACTIVE, now))
            .collect(Collectors.toSet());
    return new Configuration(0, 0, now.toEpochMilli(), members);
  }

  private RaftServerProtocol protocol() {
    return new RaftServerCommunicator(LogFiles.PREFIX, WireFormat.serializer(), messaging());
  }

  /** Passes the messages as objects. The request type is the subject without its prefix. */
  @SuppressWarnings("unchecked")
  private ClusterCommunicationService messaging() {
    return (ClusterCommunicationService)
        Proxy.newProxyInstance(
            StandaloneRaftServer.class.getClassLoader(),
            new Class<?>[] {ClusterCommunicationService.class},
            (proxy, method, arguments) -> {
              String requestType = ((String) arguments[0]).substring(LogFiles.PREFIX.length() + 1);
              if (method.getName().equals("send")) {
                return respond(requestType, arguments[1], (MemberId) arguments[4]);
              }
              if (method.getName().equals("subscribe") && arguments[2] instanceof Function) {
                handlers.put(
                    requestType, (Function<Object, CompletableFuture<Object>>) arguments[2]);
              }
              return CompletableFuture.completedFuture(null);
            });
  }

  private CompletableFuture<Object> respond(String requestType, Object request, MemberId receiver) {
    sent.merge(requestType, 1, Integer::sum);
    if (request instanceof AppendRequest append) {
      sentCommitIndexes.merge(receiver, append.commitIndex(), Math::max);
    }
    Object response = stubbedResponses.get(requestType);
    if (response instanceof Exception none) {
      return CompletableFuture.failedFuture(none);
    }
    return response == null
        ? new CompletableFuture<>()
        : CompletableFuture.completedFuture(response);
  }

  /**
   * Makes members A and B return this response to the given request type, or fail if it is an
   * exception. Requests without a stub never complete.
   */
  public void stubResponse(String requestType, Object response) {
    stubbedResponses.put(requestType, response);
  }

  public int sentCount(String requestType) {
    return sent.getOrDefault(requestType, 0);
  }

  /** Returns the highest commit index that this server has sent to the given member. */
  public long commitIndexSentTo(String member) {
    return sentCommitIndexes.getOrDefault(MemberId.from(member), 0L);
  }

  private Object invokeHandler(String handler, Object request) throws Exception {
    return handlers.get(handler).apply(request).get(5, TimeUnit.SECONDS);
  }

  /** Asks this server to step down for the successor. */
  public CompletableFuture<RaftResponse> requestTransfer(String successor) {
    return handlers
        .get("transfer")
        .apply(TransferRequest.builder().withMember(MemberId.from(successor)).build())
        .thenApply(RaftResponse.class::cast);
  }

  /** Sends a client's keep-alive, for which a leader appends a log entry. */
  public CompletableFuture<RaftResponse> keepAlive() {
    long[] none = {};
    return handlers
        .get("keep-alive")
        .apply(
            KeepAliveRequest.builder()
                .withSessionIds(none)
                .withCommandSequences(none)
                .withEventIndexes(none)
                .build())
        .thenApply(RaftResponse.class::cast);
  }

  public boolean grantsVote(String candidate, long term) throws Exception {
    VoteResponse response =
        (VoteResponse)
            invokeHandler(
                "vote",
                VoteRequest.builder()
                    .withTerm(term)
                    .withCandidate(MemberId.from(candidate))
                    .withLastLogIndex(1_000)
                    .withLastLogTerm(term)
                    .build());
    return response.voted();
  }

  public boolean grantsPreVote(String candidate, long term) throws Exception {
    PollResponse response =
        (PollResponse)
            invokeHandler(
                "poll",
                PollRequest.builder()
                    .withTerm(term)
                    .withCandidate(MemberId.from(candidate))
                    .withLastLogIndex(1_000)
                    .withLastLogTerm(term)
                    .build());
    return response.accepted();
  }

  public AppendResponse append(
      String leader, long term, long previous, long previousTerm, List<RaftLogEntry> entries)
      throws Exception {
    return append(leader, term, previous, previousTerm, entries, 0);
  }

  public AppendResponse append(
      String leader,
      long term,
      long previous,
      long previousTerm,
      List<RaftLogEntry> entries,
      long committed)
      throws Exception {
    return append(
        AppendRequest.builder()
            .withTerm(term)
            .withLeader(MemberId.from(leader))
            .withPrevLogIndex(previous)
            .withPrevLogTerm(previousTerm)
            .withEntries(entries)
            .withCommitIndex(committed)
            .build());
  }

  AppendResponse append(AppendRequest request) throws Exception {
    return (AppendResponse) invokeHandler("append", request);
  }

  /**
   * Returns log entries that open a client session and then propose commands. Each command's text
   * is its log index.
   */
  public List<RaftLogEntry> proposals(long term, int count) {
    List<RaftLogEntry> entries = new ArrayList<>();
    byte[] config = Serializer.using(type.namespace()).encode(new ServiceConfig());
    entries.add(
        new OpenSessionEntry(
            term,
            TIME,
            "A",
            StateMachineServiceType.NAME,
            StateMachineServiceType.NAME,
            config,
            ReadConsistency.LINEARIZABLE,
            SESSION_MILLIS,
            SESSION_MILLIS));
    for (int index = 2; index <= count; index++) {
      byte[] text = String.valueOf(index).getBytes(StandardCharsets.UTF_8);
      entries.add(
          new CommandEntry(
              term,
              TIME,
              1,
              index - 1,
              PrimitiveOperation.operation(StateMachineAdapter.APPLY, text)));
    }
    return entries;
  }

  /** Sends this server a configure request with the unchanged membership of A, B and C. */
  ConfigureResponse configure(String leader, long term) throws Exception {
    Configuration members = configuration();
    return (ConfigureResponse)
        invokeHandler(
            "configure",
            ConfigureRequest.builder()
                .withTerm(term)
                .withLeader(MemberId.from(leader))
                .withIndex(members.index())
                .withTime(members.time())
                .withMembers(members.members())
                .build());
  }

  /** Sends this server a complete snapshot in a single request. */
  public InstallResponse install(String leader, long term, long index, byte[] data)
      throws Exception {
    byte[] body = Arrays.copyOfRange(data, Math.min(Integer.BYTES, data.length), data.length);
    return install(
        new InstallRequest(
            term, MemberId.from(leader), index, TIME, Checksums.crc32c(body), 0, data, true));
  }

  public InstallResponse install(InstallRequest chunk) throws Exception {
    return (InstallResponse) invokeHandler("install", chunk);
  }

  /** Requests a snapshot. To complete it, the test must call {@link #tick} . */
  public CompletableFuture<Void> takeSnapshot() {
    return taker.requestSnapshot();
  }

  public void tick() throws TimeoutException {
    new RaftThreadExecutor(context)
        .runAndWait(
            () -> taker.tick(System.nanoTime() + clockOffset.toNanos()), Duration.ofSeconds(10));
  }

  public void heartbeat(String leader, long term) throws Exception {
    append(leader, term, 0, 0, List.of());
  }

  @Override
  public void close() {
    try {
      new RaftThreadExecutor(context)
          .runAndWait(
              () -> {
                context.getCluster().close();
                context.close();
              },
              Duration.ofSeconds(10));
    } catch (TimeoutException e) {
      throw new IllegalStateException(e);
    }
    taker.stop();
    ledgers.close();
  }
}
