package io.ssyncd.log.atomix;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.cluster.RaftMember;
import io.atomix.protocols.raft.cluster.impl.DefaultRaftMember;
import io.atomix.protocols.raft.cluster.impl.RaftMemberContext;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.protocol.JoinRequest;
import io.atomix.protocols.raft.protocol.LeaveRequest;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.atomix.protocols.raft.protocol.ReconfigureRequest;
import io.atomix.protocols.raft.storage.system.Configuration;
import io.ssyncd.log.LogConfig;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs on the leader and reconciles the Raft configuration with the desired {@link Roster}, one
 * member at a time (Ongaro's dissertation, section 4.1). Both are in the log, so a new leader
 * continues where its predecessor stopped. A new member votes only after it has nearly caught up,
 * so that it cannot cost the cluster its quorum (section 4.2.1).
 *
 * <p>A member is removed with a leave request. Atomix's own removal would keep it in the
 * configuration as inactive, and it could never be added again.
 *
 * <p>Runs on the Raft thread.
 */
final class Reconfiguration {
  private static final Logger log = LoggerFactory.getLogger(Reconfiguration.class);

  /**
   * The maximum number of committed entries that a new member may lack when it is promoted to a
   * voter.
   */
  private static final long NEARLY = 256;

  /**
   * The timeout of one reconfiguration step, needed because Atomix may never complete a request.
   */
  private static final Duration STEP = Duration.ofSeconds(5);

  private final LogConfig config;
  private final RaftContext context;
  private final Membership membership;
  private final LocalServer local;
  private final HeardTimes heard;
  private final Function<Operation, CompletableFuture<Answer.Done>> line;
  private long readyTerm;
  private boolean busy;
  private long notBefore = System.nanoTime();

  /**
   * @param line proposes an operation from this member
   */
  Reconfiguration(
      LogConfig config,
      RaftContext context,
      Membership membership,
      LocalServer local,
      HeardTimes heard,
      Function<Operation, CompletableFuture<Answer.Done>> line) {
    this.config = config;
    this.context = context;
    this.membership = membership;
    this.local = local;
    this.heard = heard;
    this.line = line;
  }

  /** Starts the next reconfiguration step if this member is the leader and no step is running. */
  void tick() {
    if (context.getRole() != RaftServer.Role.LEADER || busy || System.nanoTime() < notBefore) {
      return;
    }
    if (readyTerm != context.getTerm()) {
      // A new leader must first apply the entries of earlier terms, so that its member list is
      // current.
      long term = context.getTerm();
      begin(
          line.apply(Operation.barrier(STEP)).thenRun(() -> run(() -> readyTerm = term)),
          "apply the log entries of earlier leaders");
    } else {
      step();
    }
  }

  /**
   * Returns whether this member is the leader and has applied all entries committed in earlier
   * terms.
   */
  boolean ready() {
    return context.getRole() == RaftServer.Role.LEADER && readyTerm == context.getTerm();
  }

  private void step() {
    Roster roster = membership.roster();
    if (roster.index() == 0) {
      begin(propose(new RosterChange.Begin(roster.members())), "record the initial member list");
      return;
    }
    Map<String, RaftMember> configured = configured();
    for (RaftMember member : configured.values()) {
      String name = member.memberId().id();
      if (!roster.contains(name) && !name.equals(config.member())) {
        LeaveRequest request = LeaveRequest.builder().withMember(member).build();
        begin(accepted(local.leave.apply(request)), "remove member " + name);
        return;
      }
    }
    for (String name : roster.members().keySet()) {
      RaftMember member = configured.get(name);
      if (member == null) {
        JoinRequest request =
            JoinRequest.builder().withMember(typed(name, RaftMember.Type.PROMOTABLE)).build();
        begin(accepted(local.join.apply(request)), "add member " + name);
        return;
      }
      if (member.getType() != RaftMember.Type.ACTIVE && caughtUp(name)) {
        begin(accepted(local.reconfigure.apply(vote(name))), "make " + name + " a voter");
        return;
      }
    }
  }

  private ReconfigureRequest vote(String name) {
    Configuration now = context.getCluster().getConfiguration();
    return ReconfigureRequest.builder()
        .withIndex(now.index())
        .withTerm(now.term())
        .withMember(typed(name, RaftMember.Type.ACTIVE))
        .build();
  }

  private static RaftMember typed(String name, RaftMember.Type type) {
    return new DefaultRaftMember(MemberId.from(name), type, Instant.now());
  }

  Map<String, RaftMember> configured() {
    Map<String, RaftMember> members = new TreeMap<>();
    context
        .getCluster()
        .getMembers()
        .forEach(member -> members.put(member.memberId().id(), member));
    return members;
  }

  private boolean caughtUp(String name) {
    RaftMemberContext state = context.getCluster().getMemberState(MemberId.from(name));
    return state != null
        && state.getFailureCount() == 0
        && state.getMatchIndex() > 0
        && state.getMatchIndex() + NEARLY >= context.getCommitIndex()
        && heard.within(name, config.electionTimeout());
  }

  CompletableFuture<Void> propose(RosterChange change) {
    return line.apply(Operation.members(change, STEP)).thenAccept(done -> {});
  }

  private static <R extends RaftResponse> CompletableFuture<Void> accepted(
      CompletableFuture<R> response) {
    return response.thenAccept(
        answer -> {
          if (answer.status() != RaftResponse.Status.OK) {
            throw new IllegalStateException("refused: " + answer.error());
          }
        });
  }

  private void begin(CompletableFuture<Void> step, String what) {
    busy = true;
    var unused =
        step.orTimeout(STEP.toMillis(), TimeUnit.MILLISECONDS)
            .whenComplete((done, error) -> run(() -> ended(what, error)));
  }

  private void ended(String what, @Nullable Throwable error) {
    busy = false;
    if (error == null) {
      log.info("The leader completed the membership task \"{}\".", what);
    } else {
      log.info("The leader could not {} and will retry: {}", what, error.toString());
      notBefore = System.nanoTime() + config.electionTimeout().toNanos();
    }
  }

  private void run(Runnable task) {
    context.getThreadContext().execute(task);
  }
}
