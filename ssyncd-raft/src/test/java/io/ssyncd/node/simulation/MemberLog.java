package io.ssyncd.node.simulation;

import io.ssyncd.log.Committed;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogListener;
import io.ssyncd.log.LogStatus;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.ReplicaState;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.Role;
import io.ssyncd.log.StateMachine;
import io.ssyncd.log.internal.ClockOffset;
import io.ssyncd.log.internal.LogCursor;
import io.ssyncd.log.internal.LogMember;
import io.ssyncd.log.internal.SnapshotGate;
import io.ssyncd.node.base.MemberRequest;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.node.runtime.SimulatedRuntime;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;

/** One daemon's side of the {@link LogModel}. Its timeouts are those of {@code AtomixLog}. */
final class MemberLog implements ReplicatedLog {
  private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(5);
  private static final Duration HANDOVER_AT_CLOSE = Duration.ofSeconds(2);
  private static final Duration RETRY_DELAY = Duration.ofMillis(50);
  private static final long REACHABLE_NANOS = Duration.ofMillis(1_750).toNanos();
  private static final long QUORUM_NANOS = 2 * LogModel.ELECTION_TIMEOUT.toNanos();

  /** What the latest probe told about another member. */
  private static final class Peer {
    long contactNanos = -1;
    long clockErrorMs;

    /** The result of the last query, and the clock offset in it. */
    @Nullable LogMember described;

    long describedAheadMs;

    byte @Nullable [] notice;

    /** When the last one-way message to this member arrives. */
    long lastArrivalNanos;
  }

  /** A proposal, or a read barrier if it has no bytes. */
  private static final class Proposal {
    final byte @Nullable [] bytes;
    final CompletableFuture<Committed> result = new CompletableFuture<>();
    long index;

    Proposal(byte @Nullable [] bytes) {
      this.bytes = bytes;
    }
  }

  Role role = Role.INACTIVE;
  @Nullable Host leader;
  boolean electedByFailover;

  /** The last contact with the leader or, on the leader, with a majority. */
  long leaderContactNanos;

  /** 0 while the election timer is not running. */
  long electionAtNanos;

  private final Site site;
  private final Host host;
  private final SimulatedRuntime process;
  private final NodeLoop thread;
  private final Peer[] peers;
  private final Deque<Proposal> proposals = new ArrayDeque<>();
  private Comparator<LogMember> successorRanking = Comparator.comparing(LogMember::name);
  private @Nullable StateMachine machine;
  private @Nullable LogListener listener;
  private @Nullable Questions handler;
  private byte @Nullable [] notice;
  private List<LogMember> members = List.of();
  private long announcedTerm;
  private long appliedIndex;
  private long recoveredIndex;
  private long scheduledIndex;
  private CompletableFuture<Void> lastSnapshot = CompletableFuture.completedFuture(null);

  MemberLog(Site site, Host host, SimulatedRuntime process) {
    this.site = site;
    this.host = host;
    this.process = process;
    this.thread = process.newLoop("raft");
    this.peers = site.hosts.stream().map(unused -> new Peer()).toArray(Peer[]::new);
  }

  boolean isOpen() {
    return role != Role.INACTIVE;
  }

  @Override
  public void start(StateMachine stateMachine, LogListener logListener) {
    machine = stateMachine;
    listener = logListener;
    applyCommittedEntries();
    recoveredIndex = appliedIndex;
    become(Role.FOLLOWER, null);
  }

  void become(Role nextRole, @Nullable Host nextLeader) {
    long term = host.disk.term;
    if (nextRole != role) {
      thread.execute(() -> listener.roleChanged(nextRole, term));
    }
    if (!Objects.equals(nextLeader, leader) || term != announcedTerm) {
      String name = nextLeader == null ? null : nextLeader.name;
      thread.execute(() -> listener.leaderChanged(name, term));
    }
    role = nextRole;
    leader = nextLeader;
    announcedTerm = term;
  }

  /** Stores the leader's entries, or its snapshot if the leader has compacted them. */
  void receive(LogModel.Disk leaders) {
    LogModel.Disk disk = host.disk;
    if (disk.lastIndex < leaders.snapshotIndex) {
      gate().beforeAdopting(leaders.snapshotIndex);
      disk.snapshot = leaders.snapshot;
      disk.snapshotIndex = leaders.snapshotIndex;
    }
    disk.lastIndex = leaders.lastIndex;
    disk.mayVote = true;
    long index = disk.lastIndex;
    if (scheduledIndex < index) {
      scheduledIndex = index;
      process.after(
          site.latency(),
          () -> {
            disk.commitIndex = Math.max(disk.commitIndex, index);
            disk.incomplete = false;
            applyCommittedEntries();
          });
    }
  }

  private void applyCommittedEntries() {
    if (appliedIndex < host.disk.snapshotIndex) {
      restoreSnapshot(machine);
      appliedIndex = host.disk.snapshotIndex;
    }
    while (appliedIndex < host.disk.commitIndex) {
      Outcome outcome = apply(machine, appliedIndex + 1);
      appliedIndex++;
      Proposal first = proposals.peek();
      if (first != null && first.index == appliedIndex) {
        first.result.complete(new Committed(appliedIndex, outcome));
      }
    }
  }

  private Outcome apply(StateMachine target, long index) {
    LogModel.Committed entry = site.log.entry(index);
    return entry.bytes() == null
        ? Outcome.APPLIED
        : target.apply(index, entry.atMs(), entry.bytes());
  }

  private void restoreSnapshot(StateMachine target) {
    try {
      target.readSnapshot(new ByteArrayInputStream(host.disk.snapshot));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public void replayStoredEntries(StateMachine target) {
    if (host.disk.snapshotIndex > 0) {
      restoreSnapshot(target);
    }
    for (long index = host.disk.snapshotIndex + 1; index <= host.disk.lastIndex; index++) {
      apply(target, index);
    }
  }

  /** Takes one snapshot at a time, as the real log does. */
  @Override
  public CompletableFuture<Void> snapshot() {
    lastSnapshot = lastSnapshot.thenComposeAsync(previous -> takeSnapshot(), thread);
    return lastSnapshot.copy();
  }

  private SnapshotGate gate() {
    return machine instanceof SnapshotGate own ? own : SnapshotGate.OPEN;
  }

  private CompletableFuture<Void> takeSnapshot() {
    long index = appliedIndex;
    if (index <= host.disk.snapshotIndex) {
      return CompletableFuture.completedFuture(null);
    }
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try {
      machine.takeSnapshot().writeTo(bytes);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }

    return process
        .orTimeout(gate().whenEarlierStatesAreObsolete(), SnapshotGate.MAX_DELAY)
        .handleAsync(
            (opened, timeout) -> {
              if (index > host.disk.snapshotIndex) {
                gate().beforeAdopting(index);
                host.disk.snapshot = bytes.toByteArray();
                host.disk.snapshotIndex = index;
              }
              return null;
            },
            thread);
  }

  @Override
  public CompletableFuture<Committed> propose(byte[] entry) {
    if (entry.length > maxEntryBytes()) {
      throw new IllegalArgumentException("The entry has " + entry.length + " bytes.");
    }
    return enqueue(new Proposal(entry));
  }

  @Override
  public CompletableFuture<Long> barrier() {
    return enqueue(new Proposal(null)).thenApply(Committed::index);
  }

  private CompletableFuture<Committed> enqueue(Proposal proposal) {
    if (proposals.size() > MAX_WAITING) {
      return CompletableFuture.failedFuture(new RejectedExecutionException("too many proposals"));
    }
    proposals.add(proposal);
    var unused =
        failAfterTimeout(proposal.result)
            .whenComplete(
                (committed, error) -> {
                  boolean wasFirst = proposal.equals(proposals.peek());
                  proposals.remove(proposal);
                  if (wasFirst && !proposals.isEmpty()) {
                    send(proposals.peek());
                  }
                });
    if (proposals.size() == 1) {
      send(proposal);
    }
    return proposal.result.copy();
  }

  /** A request that is on its way is committed even if its sender dies or stops waiting. */
  private void send(Proposal proposal) {
    Host target = leader;
    boolean sent =
        isOpen() && target != null && (target.equals(host) || site.canTalk(host, target));
    site.simulator.after(
        site.latency(),
        () -> {
          proposal.index = sent ? site.log.commit(target, proposal.bytes) : 0;
          if (proposal.index == 0) {
            process.after(
                RETRY_DELAY,
                () -> {
                  if (!proposal.result.isDone()) {
                    send(proposal);
                  }
                });
          }
        });
  }

  private <T> CompletableFuture<T> failAfterTimeout(CompletableFuture<T> request) {
    NodeLoop.Timer timer = process.after(REQUEST_TIMEOUT, () -> fail(request, "timed out"));
    var unused = request.whenComplete((value, error) -> timer.cancel());
    return request;
  }

  private static void fail(CompletableFuture<?> request, String reason) {
    request.completeExceptionally(new LogUnavailableException("the request " + reason));
  }

  @Override
  public CompletableFuture<Void> transfer(String member) {
    CompletableFuture<Void> done = failAfterTimeout(new CompletableFuture<>());
    Host target = site.host(member);
    site.trace(host.name, "starts a transfer to " + member);
    process.after(site.latency(), () -> requestTakeover(target, done));
    return done;
  }

  /** The leader steps down once the target has its log. The target can still fail after that. */
  private void requestTakeover(Host target, CompletableFuture<Void> done) {
    Host current = site.log.leader();
    if (done.isDone()) {
      return;
    }
    if (target.equals(current) && target.equals(leader)) {
      done.complete(null);
      return;
    }
    if (current != null
        && (target.equals(host) || site.canTalk(host, target))
        && site.canTalk(target, current)
        && target.disk.lastIndex == current.disk.lastIndex) {
      current.log.become(Role.FOLLOWER, null);
      site.simulator.after(
          site.latency(),
          () -> {
            if (target.isDaemonActive() && site.log.leader() == null) {
              site.log.tryElection(target, /* afterTransfer= */ true);
            }
          });
    }
    process.after(RETRY_DELAY, () -> requestTakeover(target, done));
  }

  @Override
  public boolean wasElectedByFailover() {
    return electedByFailover;
  }

  /** Exchanges status messages and clock readings with the reachable members. */
  void probe() {
    for (int i = 0; i < peers.length; i++) {
      Host other = site.hosts.get(i);
      if (site.canTalk(host, other) && !host.missesStatusMessages) {
        Peer peer = peers[i];
        peer.contactNanos = site.nanos();
        peer.clockErrorMs = other.process.clockErrorMs();
        peer.notice = other.log.notice;
      }
    }
  }

  @Override
  public void publish(byte[] statusMessage) {
    notice = statusMessage;
  }

  @Override
  public List<LogMember> members() {
    boolean changed = false;
    for (int i = 0; i < peers.length; i++) {
      changed |= updateDescription(site.hosts.get(i), peers[i]);
    }
    if (changed) {
      members = List.copyOf(Arrays.stream(peers).map(peer -> peer.described).toList());
    }
    return members;
  }

  /** Returns whether the description has changed. */
  private boolean updateDescription(Host other, Peer peer) {
    boolean self = other.index == host.index;
    boolean known = peer.contactNanos >= 0;
    boolean reachable = self || (known && site.nanos() - peer.contactNanos < REACHABLE_NANOS);
    Role itsRole = self ? role : other.equals(leader) ? Role.LEADER : Role.FOLLOWER;
    byte[] itsNotice = self ? notice : peer.notice;
    long aheadMs = peer.clockErrorMs - process.clockErrorMs();
    LogMember last = peer.described;
    if (last != null
        && last.role() == itsRole
        && last.reachable() == reachable
        && Arrays.equals(last.notice(), itsNotice)
        && peer.describedAheadMs == aheadMs) {
      return false;
    }
    ClockOffset offset = new ClockOffset(Duration.ofMillis(aheadMs), Duration.ofMillis(1));
    peer.describedAheadMs = aheadMs;
    peer.described =
        new LogMember(
            other.name,
            other.address,
            other.witness,
            /* voter= */ true,
            itsRole,
            reachable,
            self ? ClockOffset.NONE : known ? offset : null,
            itsNotice);
    return true;
  }

  @Override
  public @Nullable Duration timeSinceLastContact(String member) {
    long contactNanos = peers[site.host(member).index].contactNanos;
    return contactNanos < 0 ? null : Duration.ofNanos(site.nanos() - contactNanos);
  }

  @Override
  public CompletableFuture<byte[]> ask(String member, byte[] request) {
    CompletableFuture<byte[]> response = failAfterTimeout(new CompletableFuture<>());
    if (host.lostRequests.contains(MemberRequest.of(request))) {
      return response;
    }
    Host target = site.host(member);
    if (target.process == null && target.powered && site.isConnected(host, target)) {
      process.after(site.latency(), () -> fail(response, "was refused"));
    } else if (target.process != null && site.isConnected(host, target)) {
      MemberLog receiver = target.log;
      target.process.after(site.latency(), () -> receiver.respond(this, request, response));
    }
    return response;
  }

  private void respond(MemberLog sender, byte[] request, CompletableFuture<byte[]> response) {
    var unused =
        CompletableFuture.completedFuture(request)
            .thenCompose(
                bytes ->
                    isOpen() && handler != null
                        ? handler.answer(sender.host.name, bytes)
                        : CompletableFuture.failedFuture(new IOException("the log is closed")))
            .whenComplete(
                (bytes, error) -> {
                  if (site.isConnected(host, sender.host)) {
                    sender.process.after(
                        site.latency(),
                        () -> {
                          if (error == null) {
                            response.complete(bytes);
                          } else {
                            fail(response, "failed: " + error.getMessage());
                          }
                        });
                  }
                });
  }

  @Override
  public void send(String member, byte[] message) {
    Host target = site.host(member);
    if (!isOpen()
        || host.lostRequests.contains(MemberRequest.of(message))
        || target.equals(host)
        || target.process == null
        || !site.isConnected(host, target)) {
      return;
    }
    MemberLog receiver = target.log;
    byte[] copy = message.clone();
    Peer peer = peers[target.index];
    long now = site.nanos();
    peer.lastArrivalNanos = Math.max(peer.lastArrivalNanos + 1, now + site.latency().toNanos());
    target.process.after(
        Duration.ofNanos(peer.lastArrivalNanos - now),
        () -> {
          if (receiver.isOpen() && receiver.handler != null) {
            receiver.handler.receive(host.name, copy);
          }
        });
  }

  @Override
  public void answer(Questions questions) {
    handler = questions;
  }

  @Override
  public LogStatus status() {
    boolean quorum = leader != null && site.nanos() - leaderContactNanos < QUORUM_NANOS;
    return new LogStatus(
        role,
        leader == null ? null : leader.name,
        host.disk.term,
        Math.max(appliedIndex, host.disk.commitIndex),
        appliedIndex,
        quorum);
  }

  @Override
  public ReplicaState replicaState() {
    if (host.disk.incomplete) {
      return ReplicaState.INCOMPLETE;
    }
    if (status().quorum()) {
      return ReplicaState.FOLLOWING;
    }
    return appliedIndex > recoveredIndex ? ReplicaState.CUT_OFF : ReplicaState.RECOVERED;
  }

  @Override
  public void preferHeirs(Comparator<LogMember> ranking) {
    successorRanking = ranking;
  }

  @Override
  public void close() {
    if (role == Role.LEADER) {
      members().stream()
          .filter(member -> member.reachable() && !member.name().equals(host.name))
          .max(
              Comparator.comparing((LogMember member) -> !member.witness())
                  .thenComparing(successorRanking))
          .map(successor -> transfer(successor.name()).handle((done, error) -> error == null))
          .ifPresent(
              ended -> process.join(process.completeOnTimeout(ended, false, HANDOVER_AT_CLOSE)));
    }
    role = Role.INACTIVE;
    leader = null;
    List.copyOf(proposals).forEach(proposal -> fail(proposal.result, "was cancelled"));
  }

  @Override
  public int maxEntryBytes() {
    return site.log.maxEntryBytes();
  }

  @Override
  public @Nullable String outside() {
    return null;
  }

  @Override
  public CompletableFuture<Void> addMember(String name, LogConfig.MemberAddress address) {
    throw new UnsupportedOperationException("The model has a fixed membership.");
  }

  @Override
  public CompletableFuture<Void> removeMember(String name, boolean force) {
    throw new UnsupportedOperationException("The model has a fixed membership.");
  }

  @Override
  public LogCursor read() {
    throw new UnsupportedOperationException("No simulated operator reads the history.");
  }
}
