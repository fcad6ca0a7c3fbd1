package io.ssyncd.log;

import io.ssyncd.log.internal.LogCursor;
import io.ssyncd.log.internal.LogMember;
import io.ssyncd.log.internal.LogSlice;
import io.ssyncd.log.internal.LoggedEntry;
import io.ssyncd.log.internal.SnapshotCheck;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The simulated log of one {@link LoopbackCluster} member. One thread applies entries and another
 * notifies the listener.
 */
public final class LoopbackLog implements ReplicatedLog {
  private volatile boolean electedAfterTimeout;
  private final LoopbackCluster cluster;
  private final String name;
  private final NodeLoop applier;
  private final NodeLoop announcer;
  private final TreeMap<Long, CompletableFuture<Committed>> awaited = new TreeMap<>();
  private @Nullable StateMachine machine;
  private @Nullable LogListener listener;
  private volatile Role role = Role.INACTIVE;
  private volatile @Nullable String leader;
  private volatile long term;
  private volatile long applied;
  private volatile boolean stopped;

  /** Test hook that receives each status just before {@code status()} returns it. */
  public volatile Consumer<LogStatus> onStatus = status -> {};

  /** Changes each published notice, for example into that of an older release. */
  public volatile UnaryOperator<byte[]> rewriteNotice = notice -> notice;

  /** This log sends no snapshots, so only a test calls the check. */
  public volatile SnapshotCheck snapshotCheck = SnapshotCheck.NONE;

  private volatile @Nullable Questions questions;
  private boolean hasSeenLeaderChange;
  private volatile Comparator<LogMember> successorOrder = Comparator.comparing(LogMember::name);

  LoopbackLog(MemberRuntime runtime, LoopbackCluster cluster, String name) {
    this.cluster = cluster;
    this.name = name;
    this.applier = runtime.newLoop("loopback-apply-" + name);
    this.announcer = runtime.newLoop("loopback-events-" + name);
  }

  String name() {
    return name;
  }

  @Override
  public int maxEntryBytes() {
    return 160 * 1024;
  }

  @Override
  public void start(StateMachine to, LogListener logListener) {
    machine = to;
    listener = logListener;
    cluster.join(this);
  }

  void onLeaderChanged(@Nullable String newLeader, long newTerm) {
    Role next =
        name.equals(newLeader) ? Role.LEADER : newLeader == null ? Role.CANDIDATE : Role.FOLLOWER;
    boolean roleChanged =
        !hasSeenLeaderChange || next != role || next == Role.LEADER && newTerm != term;
    hasSeenLeaderChange = true;
    role = next;
    leader = newLeader;
    term = newTerm;
    announcer.execute(
        () -> {
          if (roleChanged) {
            listener.roleChanged(next, newTerm);
          }
          listener.leaderChanged(newLeader, newTerm);
        });
  }

  /** Simulates a fatal log error: makes this member inactive and notifies the listener. */
  public void halt(String reason) {
    role = Role.INACTIVE;
    announcer.execute(() -> listener.halted(reason));
  }

  @Override
  public void setSnapshotCheck(SnapshotCheck check) {
    snapshotCheck = check;
  }

  @Override
  public void preferHeirs(Comparator<LogMember> order) {
    successorOrder = order;
  }

  /**
   * Returns the comparator that ranks candidates for a leadership transfer, with the best candidate
   * last.
   */
  public Comparator<LogMember> successorOrder() {
    return successorOrder;
  }

  void completeWhenApplied(long index, CompletableFuture<Committed> answer) {
    synchronized (awaited) {
      awaited.put(index, answer);
    }
  }

  void deliver(long upTo) {
    applier.execute(
        () -> {
          while (applied < upTo && !stopped) {
            long index = applied + 1;
            Outcome outcome = machine.apply(index, cluster.entry(name, index));
            applied = index;
            CompletableFuture<Committed> answer;
            synchronized (awaited) {
              answer = awaited.remove(index);
            }
            if (answer != null) {
              answer.complete(new Committed(index, outcome));
            }
          }
        });
  }

  @Override
  public CompletableFuture<Committed> propose(byte[] entry) {
    if (entry.length > maxEntryBytes()) {
      throw new IllegalArgumentException("an entry of " + entry.length + " bytes");
    }
    return stopped
        ? CompletableFuture.failedFuture(new LogUnavailableException("closed"))
        : cluster.propose(this, entry);
  }

  @Override
  public CompletableFuture<Long> barrier() {
    if (stopped || !cluster.hasQuorum(name)) {
      return CompletableFuture.failedFuture(new LogUnavailableException("no majority"));
    }
    CompletableFuture<Long> done = new CompletableFuture<>();
    long index = cluster.size();
    deliver(index);
    applier.execute(() -> done.complete(index));
    return done;
  }

  @Override
  public CompletableFuture<Void> snapshot() {
    return CompletableFuture.completedFuture(null);
  }

  /**
   * Makes this member report that it was elected after an election timeout rather than by a
   * handover.
   */
  public void electAfterTimeouts() {
    electedAfterTimeout = true;
  }

  @Override
  public boolean wasElectedByFailover() {
    return electedAfterTimeout;
  }

  @Override
  public CompletableFuture<Void> transfer(String member) {
    return cluster.transfer(name, member);
  }

  @Override
  public CompletableFuture<Void> addMember(String member, LogConfig.MemberAddress address) {
    return cluster.changeMembership(name, () -> cluster.add(member, address));
  }

  @Override
  public CompletableFuture<Void> removeMember(String member, boolean force) {
    return cluster.changeMembership(name, () -> cluster.remove(member));
  }

  /** Returns a cursor that reads at most two entries per slice. */
  @Override
  public LogCursor read() {
    return new LogCursor() {
      private long at = 1;

      @Override
      public CompletableFuture<LogSlice> next() {
        long begin = at;
        List<LoggedEntry> entries = new ArrayList<>();
        for (; at <= applied && at < begin + 2; at++) {
          entries.add(new LoggedEntry(at, at * 1000, cluster.entry(name, at)));
        }
        return CompletableFuture.completedFuture(new LogSlice(begin, at, at > applied, entries));
      }

      @Override
      public void close() {}
    };
  }

  @Override
  public @Nullable String outside() {
    return cluster.isMember(name) ? null : name + " is no member";
  }

  @Override
  public LogStatus status() {
    boolean quorum = !stopped && cluster.hasQuorum(name);
    long committed = quorum ? Math.max(applied, cluster.size()) : applied;
    LogStatus status = new LogStatus(role, leader, term, committed, applied, quorum);
    onStatus.accept(status);
    return status;
  }

  @Override
  public List<LogMember> members() {
    return cluster.members(this, role);
  }

  @Override
  public void publish(byte[] notice) {
    if (!stopped) {
      cluster.publish(name, rewriteNotice.apply(notice));
    }
  }

  @Override
  public CompletableFuture<byte[]> ask(String member, byte[] question) {
    if (member.equals(name) || !cluster.isMember(member)) {
      return CompletableFuture.failedFuture(
          new IllegalArgumentException("there is no other member " + member));
    }
    if (question.length > MAX_TALK_BYTES) {
      throw new IllegalArgumentException("a question of " + question.length + " bytes");
    }
    LoopbackLog other = cluster.reachableLog(name, member);
    Questions by = other == null ? null : other.questions;
    if (stopped || by == null) {
      return CompletableFuture.failedFuture(new LogUnavailableException(member + " is away"));
    }
    CompletableFuture<byte[]> answer;
    try {
      answer = by.answer(name, question.clone());
    } catch (RuntimeException e) {
      answer = CompletableFuture.failedFuture(e);
    }
    return answer.exceptionallyCompose(
        error ->
            CompletableFuture.failedFuture(
                new LogUnavailableException(member + ": " + error, error)));
  }

  @Override
  public void send(String member, byte[] message) {
    LoopbackLog other =
        member.equals(name) || !cluster.isMember(member)
            ? null
            : cluster.reachableLog(name, member);
    Questions by = other == null ? null : other.questions;
    if (!stopped && by != null) {
      by.receive(name, message.clone());
    }
  }

  @Override
  public void answer(Questions by) {
    questions = by;
  }

  @Override
  public void close() {
    cluster.leave(this);
    stop();
  }

  void stop() {
    stopped = true;
    role = Role.INACTIVE;
    applier.close();
    announcer.close();
  }
}
