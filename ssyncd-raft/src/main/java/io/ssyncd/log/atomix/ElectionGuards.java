package io.ssyncd.log.atomix;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.atomix.base.FlushMonitor;
import io.ssyncd.log.atomix.base.LastContactTracker;
import io.ssyncd.log.atomix.guard.CheckQuorum;
import io.ssyncd.log.atomix.guard.CommitIndexAdvancer;
import io.ssyncd.log.atomix.guard.CommitIndexNotifier;
import io.ssyncd.log.atomix.guard.ElectionEligibility;
import io.ssyncd.log.atomix.guard.ExtraHeartbeats;
import io.ssyncd.log.atomix.guard.RaftConfigurationTracker;
import io.ssyncd.log.atomix.guard.RaftStallWatchdog;
import io.ssyncd.log.atomix.guard.SafetyEnforcingRaftProtocol;
import io.ssyncd.log.atomix.guard.StaggeredElectionTimer;
import io.ssyncd.log.atomix.roster.Membership;
import io.ssyncd.log.atomix.roster.VotingRestrictionAfterLogLoss;
import io.ssyncd.log.atomix.server.ClusterJoiner;
import io.ssyncd.log.atomix.server.RollbackDetector;
import io.ssyncd.log.atomix.server.ServerContext;
import io.ssyncd.log.atomix.storage.BackupInstaller;
import io.ssyncd.log.atomix.storage.DurabilityTrackingLogWriter;
import io.ssyncd.log.concurrent.DeadlineTimer;
import java.time.Duration;
import java.util.List;
import java.util.function.Supplier;

/**
 * Wires the guards that correct Atomix's elections, heartbeats and commits. {@link
 * EmbeddedRaftServer} calls them on the Raft thread, in order with its other steps.
 */
final class ElectionGuards {
  final ClusterJoiner joinState;
  final RollbackDetector rollbacks;
  final ElectionEligibility eligibility;
  final CommitIndexNotifier commitNotifier;
  final StaggeredElectionTimer electionTimer;
  final ExtraHeartbeats extraHeartbeats;
  final RaftStallWatchdog liveness;
  final CommitIndexAdvancer commits;
  final CheckQuorum quorum;

  /**
   * @param voters supplies the names of the voting members
   */
  ElectionGuards(
      LogConfig config,
      EmbeddedRaftServer.Dependencies dependencies,
      ServerContext context,
      SafetyEnforcingRaftProtocol protocol,
      VotingRestrictionAfterLogLoss lostLog,
      Supplier<Duration> requestTimeout,
      Supplier<List<String>> voters,
      Runnable refreshView) {
    Membership membership = dependencies.membership();
    LastContactTracker lastContact = dependencies.lastContact();
    DurabilityTrackingLogWriter.LogWriteComponents guards = dependencies.logWriteComponents();
    FlushMonitor flushes = guards.flushes();
    RaftConfigurationTracker configurations = new RaftConfigurationTracker(config, context);
    commitNotifier = new CommitIndexNotifier(context, protocol::sendAppendWithoutLogSync);
    eligibility =
        new ElectionEligibility(context, configurations, lostLog, commitNotifier, lastContact);
    protocol.setElectionEligibility(eligibility);
    rollbacks =
        new RollbackDetector(
            config, context, dependencies.transport(), requestTimeout, membership, lostLog);
    protocol.setRollbackCheck(rollbacks::exchangeWith);
    protocol.pausePreVotesWhile(context::isAwaitingSlowVotes);
    extraHeartbeats =
        new ExtraHeartbeats(
            context,
            eligibility.heartbeats,
            lastContact,
            flushes,
            protocol::sendAppendWithoutLogSync,
            DeadlineTimer.schedulerOf(dependencies.probeThread()),
            System::nanoTime);
    electionTimer =
        new StaggeredElectionTimer(context, lastContact, () -> membership.memberList().members());

    joinState =
        new ClusterJoiner(
            context,
            configurations,
            lostLog,
            eligibility,
            membership,
            new BackupInstaller(config, context, guards.ackRecorder(), dependencies.backup()),
            flushes,
            refreshView);
    liveness =
        new RaftStallWatchdog(
            context, lastContact, dependencies.isReachable(), eligibility::mayStandForElection);
    commits = new CommitIndexAdvancer(context, lastContact, eligibility.leaderInternals);
    quorum =
        new CheckQuorum(
            context,
            () ->
                lastContact.hadQuorumContactWithin(
                        voters.get(),
                        config.member(),
                        config.electionTimeout().plus(flushes.timers().peerAllowance()))
                    // Followers flush several times before their first response to a new leader.
                    || context.isTermYoungerThan(flushes.timers().operationAllowance()),
            System.nanoTime());
  }
}
