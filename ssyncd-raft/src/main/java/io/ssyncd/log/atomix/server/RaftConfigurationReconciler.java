package io.ssyncd.log.atomix.server;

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
import io.ssyncd.log.LogConfig.MemberAddress;
import io.ssyncd.log.atomix.base.FlushMonitor;
import io.ssyncd.log.atomix.base.LastContactTracker;
import io.ssyncd.log.atomix.base.LocalRaftRequestHandlers;
import io.ssyncd.log.atomix.base.ProposalResponse;
import io.ssyncd.log.atomix.client.PendingOperation;
import io.ssyncd.log.atomix.roster.MemberList;
import io.ssyncd.log.atomix.roster.MemberListChange;
import io.ssyncd.log.atomix.roster.Membership;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs on the leader and reconciles the Raft configuration with the desired {@link MemberList}, one
 * member at a time (Ongaro's dissertation, section 4.1). The configuration and the list are both in
 * the Raft log, so a new leader continues where its predecessor stopped. A new member votes only
 * after it has nearly caught up, so that adding it cannot stall commits (section 4.2.1).
 *
 * <p>A member is removed with a leave request. Atomix's own removal would keep the member in the
 * configuration as inactive, and the member could never be added again.
 *
 * <p>Runs on the Raft thread.
 */
public final class RaftConfigurationReconciler {
  private static final Logger log = LoggerFactory.getLogger(RaftConfigurationReconciler.class);

  /**
   * The maximum number of committed entries that a new member may lack when it is promoted to a
   * voter.
   */
  private static final long MAX_PROMOTION_LAG_ENTRIES = 256;

  /**
   * The timeout of one reconfiguration step, needed because Atomix may never complete a request.
   */
  private static final Duration STEP_TIMEOUT = Duration.ofSeconds(5);

  private static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,62}");

  private final LogConfig config;
  private final RaftContext context;
  private final Membership membership;
  private final LocalRaftRequestHandlers local;
  private final LastContactTracker lastContact;
  private final FlushMonitor flushes;
  private final Function<PendingOperation, CompletableFuture<ProposalResponse.Success>>
      submitOperation;
  private long readyTerm;
  private boolean stepInProgress;
  private long retryAtNanos = System.nanoTime();

  /**
   * @param submitOperation proposes a membership change or a read barrier to the Raft log on behalf
   *     of this member
   */
  public RaftConfigurationReconciler(
      LogConfig config,
      RaftContext context,
      Membership membership,
      LocalRaftRequestHandlers local,
      LastContactTracker lastContact,
      FlushMonitor flushes,
      Function<PendingOperation, CompletableFuture<ProposalResponse.Success>> submitOperation) {
    this.config = config;
    this.context = context;
    this.membership = membership;
    this.local = local;
    this.lastContact = lastContact;
    this.flushes = flushes;
    this.submitOperation = submitOperation;
  }

  public boolean isStepInProgress() {
    return stepInProgress;
  }

  /** Starts the next reconfiguration step if this member is the leader and no step is running. */
  public void advanceReconfigurationIfLeader() {
    if (context.getRole() != RaftServer.Role.LEADER
        || stepInProgress
        || System.nanoTime() < retryAtNanos) {
      return;
    }
    if (readyTerm != context.getTerm()) {
      // A new leader must first apply the entries of earlier terms, so that its member list is
      // current.
      long term = context.getTerm();
      trackReconfigurationStep(
          submitOperation
              .apply(PendingOperation.forReadBarrier(STEP_TIMEOUT))
              .thenRun(() -> runOnRaftThread(() -> readyTerm = term)),
          "apply the log entries of earlier leaders");
    } else if (context.getCommitIndex() >= context.getCluster().getConfiguration().index()) {
      // Atomix reports a step as complete before this member has flushed it.
      startNextReconfigurationStep();
    }
  }

  /**
   * Returns whether this member is the leader and has applied all entries committed in earlier
   * terms.
   */
  private boolean isLeaderWithUpToDateState() {
    return context.getRole() == RaftServer.Role.LEADER && readyTerm == context.getTerm();
  }

  private void startNextReconfigurationStep() {
    MemberList memberList = membership.memberList();
    if (memberList.index() == 0) {
      trackReconfigurationStep(
          propose(new MemberListChange.Initialize(memberList.members())),
          "record the initial member list");
      return;
    }
    Map<String, RaftMember> configured = raftMembersByName();
    for (RaftMember member : configured.values()) {
      String name = member.memberId().id();
      if (!memberList.contains(name) && !name.equals(config.member())) {
        LeaveRequest request = LeaveRequest.builder().withMember(member).build();
        trackReconfigurationStep(
            failUnlessResponseIsOk(local.leave.apply(request)), "remove member " + name);
        return;
      }
    }
    for (String name : memberList.members().keySet()) {
      RaftMember member = configured.get(name);
      if (member == null) {
        JoinRequest request =
            JoinRequest.builder()
                .withMember(newRaftMember(name, RaftMember.Type.PROMOTABLE))
                .build();
        trackReconfigurationStep(
            failUnlessResponseIsOk(local.join.apply(request)), "add member " + name);
        return;
      }
      if (member.getType() != RaftMember.Type.ACTIVE && hasCaughtUpEnoughToBecomeVoter(name)) {
        trackReconfigurationStep(
            failUnlessResponseIsOk(local.reconfigure.apply(buildPromoteToVoterRequest(name))),
            "make " + name + " a voter");
        return;
      }
    }
  }

  private ReconfigureRequest buildPromoteToVoterRequest(String name) {
    Configuration now = context.getCluster().getConfiguration();
    return ReconfigureRequest.builder()
        .withIndex(now.index())
        .withTerm(now.term())
        .withMember(newRaftMember(name, RaftMember.Type.ACTIVE))
        .build();
  }

  private static RaftMember newRaftMember(String name, RaftMember.Type type) {
    return new DefaultRaftMember(MemberId.from(name), type, Instant.now());
  }

  private Map<String, RaftMember> raftMembersByName() {
    Map<String, RaftMember> members = new TreeMap<>();
    context
        .getCluster()
        .getMembers()
        .forEach(member -> members.put(member.memberId().id(), member));
    return members;
  }

  private boolean hasCaughtUpEnoughToBecomeVoter(String memberName) {
    RaftMemberContext state = context.getCluster().getMemberState(MemberId.from(memberName));
    return state != null
        && state.getFailureCount() == 0
        && state.getMatchIndex() > 0
        && state.getMatchIndex() + MAX_PROMOTION_LAG_ENTRIES >= context.getCommitIndex()
        && lastContact.hadContactWithin(memberName, config.electionTimeout());
  }

  public CompletableFuture<Void> propose(MemberListChange change) {
    return submitOperation
        .apply(PendingOperation.forMembershipChange(change, STEP_TIMEOUT))
        .thenAccept(done -> {});
  }

  private static <R extends RaftResponse> CompletableFuture<Void> failUnlessResponseIsOk(
      CompletableFuture<R> response) {
    return response.thenAccept(
        raftResponse -> {
          if (raftResponse.status() != RaftResponse.Status.OK) {
            throw new IllegalStateException("refused: " + raftResponse.error());
          }
        });
  }

  private void trackReconfigurationStep(CompletableFuture<Void> step, String description) {
    stepInProgress = true;
    Duration timeout = STEP_TIMEOUT.plus(flushes.timers().operationAllowance());
    var unused =
        step.orTimeout(timeout.toMillis(), TimeUnit.MILLISECONDS)
            .whenComplete(
                (done, error) -> runOnRaftThread(() -> onStepCompleted(description, error)));
  }

  private void onStepCompleted(String description, @Nullable Throwable error) {
    stepInProgress = false;
    if (error == null) {
      log.info("The leader completed the membership task \"{}\".", description);
    } else {
      log.info("The leader could not {} and will retry: {}", description, error.toString());
      retryAtNanos = System.nanoTime() + config.electionTimeout().toNanos();
    }
  }

  private void runOnRaftThread(Runnable task) {
    context.getThreadContext().execute(task);
  }

  // ---- Validating a requested change ----

  /**
   * Returns the reason for rejecting a membership change, or null if the change may be proposed.
   *
   * @param force for a removal, skips the quorum check. For an address, marks the update by a
   *     member that has moved. That member may take an address that is still listed for another
   *     member, because members that swap addresses update their entries one at a time
   */
  public @Nullable MemberChangeResult findReasonToRejectChange(
      MemberListChange change, boolean force) {
    if (!isLeaderWithUpToDateState() || membership.memberList().index() == 0) {
      return MemberChangeResult.notLeader(
          config.member()
              + " cannot change the membership, because it is not the leader or has only just been"
              + " elected");
    }
    if (change instanceof MemberListChange.AddOrUpdateMember put) {
      if (force) {
        MemberAddress known = membership.memberList().members().get(put.name());
        return known != null && known.witness() == put.address().witness()
            ? null
            : MemberChangeResult.ofInvalidChange(put.name() + " was removed from this cluster");
      }
      MemberChangeResult rejection = validateAddition(put.name(), put.address());
      return rejection != null ? rejection : rejectIfAnotherChangeIsPending(put.name());
    } else if (change instanceof MemberListChange.RemoveMember remove) {
      MemberChangeResult rejection = rejectIfAnotherChangeIsPending(remove.name());
      return rejection != null ? rejection : validateRemoval(remove.name(), force);
    }
    return MemberChangeResult.ofInvalidChange("a membership change must add or remove a member");
  }

  /**
   * Returns whether a committed membership change has also taken effect in the Raft configuration.
   */
  public boolean hasTakenEffectInRaftConfiguration(MemberListChange change) {
    Map<String, RaftMember> configured = raftMembersByName();
    if (change instanceof MemberListChange.AddOrUpdateMember put) {
      return put.address().equals(membership.memberList().members().get(put.name()))
          && configured.containsKey(put.name());
    }
    return change instanceof MemberListChange.RemoveMember remove
        && !membership.memberList().contains(remove.name())
        && !configured.containsKey(remove.name());
  }

  /**
   * Returns a rejection if another member is still being added or removed, or otherwise null. Only
   * one change may be in progress (Ongaro's dissertation, section 4.1).
   */
  private @Nullable MemberChangeResult rejectIfAnotherChangeIsPending(String name) {
    MemberList memberList = membership.memberList();
    Map<String, RaftMember> configured = raftMembersByName();
    TreeSet<String> all = new TreeSet<>(memberList.members().keySet());
    all.addAll(configured.keySet());
    all.remove(name);
    for (String other : all) {
      RaftMember member = configured.get(other);
      if (!memberList.contains(other)) {
        return MemberChangeResult.ofRetryableFailure(
            other + " is still being removed; retry when the removal is complete");
      }
      if (member == null || member.getType() != RaftMember.Type.ACTIVE) {
        return MemberChangeResult.ofRetryableFailure(
            other
                + " was added but does not vote yet; retry when it is running and has caught up, or"
                + " remove it");
      }
    }
    return null;
  }

  private @Nullable MemberChangeResult validateAddition(String name, MemberAddress address) {
    if (!NAME.matcher(name).matches()) {
      return MemberChangeResult.ofInvalidChange(
          name
              + " is not a valid member name; use up to 63 letters, digits, dots, hyphens and"
              + " underscores");
    }
    SortedMap<String, MemberAddress> members = membership.memberList().members();
    for (Map.Entry<String, MemberAddress> other : members.entrySet()) {
      if (!other.getKey().equals(name) && other.getValue().text().equals(address.text())) {
        return MemberChangeResult.ofInvalidChange(
            address.text() + " is already the address of " + other.getKey());
      }
    }
    MemberAddress known = members.get(name);
    if (known != null && known.witness() != address.witness()) {
      return MemberChangeResult.ofInvalidChange(
          name
              + (known.witness() ? " is already a witness" : " is already a full member")
              + "; to change its type, remove the member and add it again");
    }
    if (known == null && members.size() >= LogConfig.MAX_MEMBERS) {
      return MemberChangeResult.ofInvalidChange(
          "the cluster already has "
              + members.size()
              + " members, and at most "
              + LogConfig.MAX_MEMBERS
              + " are supported");
    }
    return null;
  }

  private @Nullable MemberChangeResult validateRemoval(String name, boolean force) {
    Map<String, RaftMember> configured = raftMembersByName();
    MemberList memberList = membership.memberList();
    if (!memberList.contains(name) && !configured.containsKey(name)) {
      return MemberChangeResult.ofInvalidChange(
          name
              + " is not a member of this cluster; the members are "
              + memberList.members().keySet());
    }
    if (name.equals(config.member())) {
      return MemberChangeResult.notLeader(name + " is the leader");
    }
    SortedMap<String, MemberAddress> remainingVoters = new TreeMap<>(memberList.members());
    remainingVoters.remove(name);
    remainingVoters.keySet().removeIf(other -> !isVoter(configured.get(other)));
    if (remainingVoters.values().stream().allMatch(MemberAddress::witness)) {
      return MemberChangeResult.ofInvalidChange(
          name
              + " cannot be removed, because it is the last voter"
              + config.audience().choose(" that is not a witness", " that can lead"));
    }
    return force || !isVoter(configured.get(name))
        ? null
        : rejectIfRemovalWouldLoseQuorum(name, remainingVoters);
  }

  /**
   * Returns a rejection unless a majority of the remaining voters was recently in contact, so that
   * the cluster can still commit after the removal.
   */
  private @Nullable MemberChangeResult rejectIfRemovalWouldLoseQuorum(
      String memberToRemove, SortedMap<String, MemberAddress> remainingVoters) {
    Duration window = config.electionTimeout().multipliedBy(2);
    TreeSet<String> unreachable = new TreeSet<>(remainingVoters.keySet());
    unreachable.removeIf(
        other -> other.equals(config.member()) || lastContact.hadContactWithin(other, window));
    int needed = remainingVoters.size() / 2 + 1;
    int reachableCount = remainingVoters.size() - unreachable.size();
    return reachableCount >= needed
        ? null
        : MemberChangeResult.ofRetryableFailure(
            String.format(
                "removing %s would leave the cluster without a quorum: %d of the remaining members"
                    + " %s must be reachable, but only %d can be reached; first repair or remove"
                    + " the unreachable members %s, or %s",
                memberToRemove,
                needed,
                remainingVoters.keySet(),
                reachableCount,
                unreachable,
                config.audience().choose("use --force", "pass force = true")));
  }

  private static boolean isVoter(@Nullable RaftMember member) {
    return member != null && member.getType() == RaftMember.Type.ACTIVE;
  }
}
