package io.ssyncd.log.atomix.server;

import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.storage.system.Configuration;
import io.ssyncd.log.atomix.base.ChecksummedFile;
import io.ssyncd.log.atomix.base.FlushMonitor;
import io.ssyncd.log.atomix.codec.LastLogPosition;
import io.ssyncd.log.atomix.formation.FormationBallot;
import io.ssyncd.log.atomix.formation.JoinDecision;
import io.ssyncd.log.atomix.formation.PeerState;
import io.ssyncd.log.atomix.formation.StateRequest;
import io.ssyncd.log.atomix.guard.ElectionEligibility;
import io.ssyncd.log.atomix.guard.RaftConfigurationTracker;
import io.ssyncd.log.atomix.roster.ClusterIdentity;
import io.ssyncd.log.atomix.roster.ClusterStateResponse;
import io.ssyncd.log.atomix.roster.FormationVote;
import io.ssyncd.log.atomix.roster.IdentityStore;
import io.ssyncd.log.atomix.roster.Membership;
import io.ssyncd.log.atomix.roster.VotingRestrictionAfterLogLoss;
import io.ssyncd.log.atomix.storage.BackupInstaller;
import io.ssyncd.log.atomix.storage.CrashSafeSnapshotStore;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Joins the local member to a cluster, and responds to the state requests of other members. Both
 * run on the Raft thread, so a member never votes on an identity after it has joined.
 */
public final class ClusterJoiner {
  private static final Logger log = LoggerFactory.getLogger(ClusterJoiner.class);

  private final RaftContext context;
  private final RaftConfigurationTracker configurations;
  private final VotingRestrictionAfterLogLoss lostLog;
  private final ElectionEligibility eligibility;
  private final Membership membership;
  private final BackupInstaller backup;
  private final FlushMonitor flushes;
  private final Runnable onJoined;

  /**
   * @param onJoined called on the Raft thread after this member has joined a cluster
   */
  public ClusterJoiner(
      RaftContext context,
      RaftConfigurationTracker configurations,
      VotingRestrictionAfterLogLoss lostLog,
      ElectionEligibility eligibility,
      Membership membership,
      BackupInstaller backup,
      FlushMonitor flushes,
      Runnable onJoined) {
    this.context = context;
    this.configurations = configurations;
    this.lostLog = lostLog;
    this.eligibility = eligibility;
    this.membership = membership;
    this.backup = backup;
    this.flushes = flushes;
    this.onJoined = onJoined;
    if (!configurations.hasConfiguration()) {
      // A crash may have interrupted a join, before this member took part in Raft.
      membership.identities().setIdentity(null);
      lostLog.setCatchUpTarget(LastLogPosition.EMPTY);
    }
  }

  /**
   * Returns whether this member has ever joined a cluster, and therefore has a Raft configuration.
   */
  public boolean hasJoined() {
    return configurations.hasConfiguration();
  }

  /** Returns whether this member knows that its Raft configuration is committed. Thread-safe. */
  public boolean isConfigurationCommitted() {
    Configuration configuration = context.getCluster().getConfiguration();
    return configuration != null && configuration.index() <= context.getCommitIndex();
  }

  public BackupInstaller backup() {
    return backup;
  }

  /**
   * Joins an existing cluster or forms a new one.
   *
   * @param restore whether to install the prepared backup
   * @param ballot the ballot in which this member has just had the identity chosen, if any. Nothing
   *     happens if this member has made a later promise.
   * @param beforeRaftStarts called once everything is stored
   */
  public CompletableFuture<Void> join(
      JoinDecision.Join join,
      boolean restore,
      @Nullable FormationBallot ballot,
      Runnable beforeRaftStarts) {
    return eligibility.<Void>callOnRaftThread(
        () -> {
          if (ballot != null && ballot.number() != membership.identities().vote().promised()) {
            return null;
          }
          if (restore) {
            backup.install(() -> store(join));
          } else {
            backup.discardPrepared();
            store(join);
          }
          logJoin(join, restore);
          beforeRaftStarts.run();
          context.transition(context.getCluster().getMember().getType());
          onJoined.run();
          return null;
        });
  }

  /** Stores the Raft configuration last, because it marks this member as joined. */
  private void store(JoinDecision.Join join) {
    ClusterStateResponse existing = join.existing();
    membership.identities().setIdentity(join.identity());
    membership.onJoin(existing == null ? null : existing.memberList());
    lostLog.setCatchUpTarget(join.catchUpTarget());
    context.setTerm(join.term());
    configurations.applyAndPersistConfiguration(
        existing == null
            ? configurations.initialConfiguration()
            : existing.configuration().toConfiguration());
  }

  private void logJoin(JoinDecision.Join join, boolean restore) {
    ClusterIdentity identity = join.identity();
    log.info(
        "{} has {} cluster{}{}.",
        context.getName(),
        join.existing() == null ? "formed a new" : "joined the",
        identity == null ? "" : " with identity " + identity.text(),
        restore ? ", and has restored the backup of log entry " + backup.index() : "");
    if (!join.catchUpTarget().equals(LastLogPosition.EMPTY)) {
      log.info(
          "{} started with an empty Raft log. It votes normally once it has copied the log up to"
              + " entry {}.",
          context.getName(),
          join.catchUpTarget().index());
    }
  }

  /** Returns whether this member was rolled back and has no catch-up target yet. Thread-safe. */
  public boolean awaitsTargetAfterRollback() {
    return lostLog.isTargetUnknown();
  }

  /** Gives a rolled-back member its catch-up target. Has no effect on any other member. */
  public void setTargetAfterRollback(LastLogPosition target) {
    context
        .getThreadContext()
        .execute(
            () -> {
              if (lostLog.isTargetUnknown()) {
                log.info(
                    "{} votes normally once it has the log up to entry {}.",
                    context.getName(),
                    target.index());
                lostLog.setCatchUpTarget(target);
              }
            });
  }

  /** Lowers the catch-up target of a member that has lost its log, if the target is higher. */
  public void lowerCatchUpTarget(LastLogPosition longestLog) {
    context
        .getThreadContext()
        .execute(
            () -> {
              if (!lostLog.isTargetUnknown()
                  && !longestLog.isAtLeastAsUpToDateAs(lostLog.catchUpTarget())) {
                log.warn(
                    "No member has log entry {} any more. The cluster continues from entry {}.",
                    lostLog.catchUpTarget().index(),
                    longestLog.index());
                lostLog.setCatchUpTarget(longestLog);
              }
            });
  }

  /** Votes on a new cluster's identity if asked to, and returns this member's state. */
  public CompletableFuture<PeerState> handle(StateRequest request) {
    return eligibility.callOnRaftThread(
        () -> {
          IdentityStore identities = membership.identities();
          FormationVote vote = identities.vote().after(request.ballot(), request.proposal());
          if (!hasJoined() && !vote.equals(identities.vote())) {
            flushes.measure(ChecksummedFile.FLUSHES_PER_WRITE, () -> identities.setVote(vote));
          }
          return new PeerState(
              identities.directoryId(),
              identities.identity(),
              identities.vote(),
              hasJoined() ? 0 : backup.fingerprint(),
              lostLog.catchUpTarget(),
              readClusterState());
        });
  }

  private ClusterStateResponse readClusterState() {
    LastLogPosition end = LastLogPosition.of(context);
    long snapshotIndex = CrashSafeSnapshotStore.of(context).index();
    if (end.index() == 0 && snapshotIndex != 0) {
      // Members with empty logs must not start over beside a snapshot that was just received.
      end = new LastLogPosition(1, snapshotIndex);
    }
    return new ClusterStateResponse(
        end.index() > 0 && hasJoined(),
        context.getTerm(),
        end,
        hasJoined()
            ? ClusterStateResponse.RaftConfiguration.of(context.getCluster().getConfiguration())
            : ClusterStateResponse.RaftConfiguration.NONE,
        membership.memberList());
  }
}
