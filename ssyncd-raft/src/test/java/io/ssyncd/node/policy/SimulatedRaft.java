package io.ssyncd.node.policy;

import static io.ssyncd.node.policy.SimulatedMember.NEVER;

import java.util.ArrayList;
import java.util.List;

/**
 * Models the elections and leadership transfers of ssyncd's Raft log: pre-votes, staggered election
 * timers, a leader that steps down without a majority, and a wiped member that cannot vote until it
 * has caught up. The log is reduced to its length.
 */
final class SimulatedRaft {
  private static final long ELECTION_TIMEOUT = 500;
  private static final long TRANSFER_TIMEOUT = 5_000;

  /** One member's Raft state. The term and the log are on disk. */
  static final class Server {
    long term;
    long logLength;
    boolean mayVote = true;
    boolean leads;
    String leader;
    boolean quorum;
    boolean byFailover;
    boolean committedInTerm;
    private long lastHeard = -NEVER;
    private long lastMajority;
    private long electionAt = NEVER;
    private long catchUpAt = NEVER;
  }

  private static final class Transfer {
    SimulatedMember.Daemon initiator;
    SimulatedMember from;
    SimulatedMember target;
    boolean reportsToPolicy;
    boolean leaderSteppedDown;
    long due;
    long deadline;
  }

  private final SimulatedCluster cluster;
  private final List<Server> servers = new ArrayList<>();
  private final List<Transfer> transfers = new ArrayList<>();

  /** The member that wins the next election if it can; null to follow the timers. */
  SimulatedMember favourite;

  int leaderChanges;
  private SimulatedMember lastLeader;

  SimulatedRaft(SimulatedCluster cluster, int size) {
    this.cluster = cluster;
    for (int i = 0; i < size; i++) {
      servers.add(new Server());
    }
  }

  Server serverOf(SimulatedMember member) {
    return servers.get(member.index);
  }

  boolean leads(SimulatedMember member) {
    return serverOf(member).leads;
  }

  /** Returns the leader that has a quorum, or null. */
  SimulatedMember leader() {
    SimulatedMember newest = null;
    for (SimulatedMember member : cluster.members) {
      Server server = serverOf(member);
      if (server.leads
          && server.quorum
          && (newest == null || server.term > serverOf(newest).term)) {
        newest = member;
      }
    }
    return newest;
  }

  boolean isTransferRunning() {
    return !transfers.isEmpty();
  }

  void onDaemonEnded(SimulatedMember member) {
    Server before = serverOf(member);
    Server after = new Server();
    after.term = before.term;
    after.logLength = before.logLength;
    after.mayVote = before.mayVote;
    servers.set(member.index, after);
  }

  void wipe(SimulatedMember member) {
    Server empty = new Server();
    empty.mayVote = false;
    servers.set(member.index, empty);
  }

  void onSessionsIngested(SimulatedMember leader) {
    if (!leader.hasRecords && cluster.hasClients) {
      leader.hasRecords = true;
      serverOf(leader).logLength++;
    }
  }

  void step() {
    for (SimulatedMember member : cluster.members) {
      if (member.isActive() && leads(member)) {
        sendHeartbeats(member);
      }
    }
    if (!transfers.isEmpty()) {
      transfers.removeIf(this::advance);
    }
    for (SimulatedMember member : cluster.members) {
      if (member.isActive() && !leads(member)) {
        checkTimers(member);
      }
    }
  }

  private void sendHeartbeats(SimulatedMember leader) {
    Server own = serverOf(leader);
    long now = cluster.now;
    int acknowledged = 1;
    for (SimulatedMember member : cluster.members) {
      Server follower = serverOf(member);
      if (!cluster.canTalk(leader, member)) {
        continue;
      }
      if (follower.term > own.term) {
        own.term = follower.term;
        follow(leader, null, false);
        return;
      }
      follower.term = own.term;
      follower.lastHeard = now;
      follower.electionAt = NEVER;
      follow(member, leader.name, own.quorum);
      if (follower.catchUpAt == NEVER) {
        follower.catchUpAt = now + cluster.delay(follower.mayVote ? 100 : 1_500);
      }
      if (now >= follower.catchUpAt) {
        follower.logLength = own.logLength;
        follower.mayVote = true;
        if (own.committedInTerm) {
          member.hasRecords = leader.hasRecords;
          markCaughtUp(member);
        }
      }
      acknowledged += follower.mayVote ? 1 : 0;
    }
    if (isMajority(acknowledged)) {
      own.lastMajority = now;
      own.committedInTerm = true;
      markCaughtUp(leader);
    }
    boolean quorum = own.committedInTerm && now - own.lastMajority < 2 * ELECTION_TIMEOUT;
    leader.daemon.woken |= quorum != own.quorum;
    own.quorum = quorum;
    if (now - own.lastMajority >= 3 * ELECTION_TIMEOUT) {
      follow(leader, null, false);
    }
  }

  private void markCaughtUp(SimulatedMember member) {
    member.daemon.caughtUp = !member.settings.witness();
    member.everUpToDate = true;
  }

  private void follow(SimulatedMember member, String leader, boolean quorum) {
    Server server = serverOf(member);
    if (server.leads) {
      cluster.trace(member.name, "is no longer the leader");
      member.daemon.woken = true;
      cluster.noteActivity();
    }
    server.leads = false;
    server.byFailover = false;
    server.leader = leader;
    server.quorum = quorum;
  }

  private void checkTimers(SimulatedMember member) {
    Server server = serverOf(member);
    long now = cluster.now;
    if (server.lastHeard == now) {
      return;
    }
    if (now - server.lastHeard >= 2 * ELECTION_TIMEOUT) {
      follow(member, null, false);
    }
    if (server.electionAt == NEVER) {
      // The balancers take turns in the order of their names, and a witness has no turn.
      long turn =
          member.settings.witness() || (favourite != null && !member.equals(favourite))
              ? ELECTION_TIMEOUT
              : member.index * ELECTION_TIMEOUT / 6;
      long wait =
          member.equals(favourite) ? 0 : cluster.isRandom() ? cluster.delay(2 * turn) : turn;
      server.electionAt = now + ELECTION_TIMEOUT + wait;
    } else if (now >= server.electionAt) {
      server.electionAt = NEVER;
      tryElection(member, false);
    }
  }

  private boolean tryElection(SimulatedMember candidate, boolean afterTransfer) {
    Server own = serverOf(candidate);
    List<SimulatedMember> voters = new ArrayList<>();
    long term = own.term;
    for (SimulatedMember member : cluster.members) {
      Server voter = serverOf(member);
      boolean hasLeader = voter.leads || cluster.now - voter.lastHeard < ELECTION_TIMEOUT;
      if (cluster.canTalk(candidate, member)
          && voter.mayVote
          && voter.logLength <= own.logLength
          && (afterTransfer || !hasLeader)) {
        voters.add(member);
        term = Math.max(term, voter.term);
      }
    }
    if (!own.mayVote || !isMajority(voters.size() + 1)) {
      return false;
    }
    for (SimulatedMember voter : voters) {
      serverOf(voter).term = term + 1;
      serverOf(voter).lastHeard = cluster.now;
      follow(voter, null, false);
    }
    own.term = term + 1;
    own.logLength++;
    own.leads = true;
    own.leader = candidate.name;
    own.quorum = false;
    own.committedInTerm = false;
    own.byFailover = !afterTransfer;
    own.lastMajority = cluster.now;
    own.electionAt = NEVER;
    candidate.daemon.woken = true;
    favourite = null;
    leaderChanges += candidate.equals(lastLeader) ? 0 : 1;
    lastLeader = candidate;
    cluster.noteChange();
    cluster.trace(candidate.name, afterTransfer ? "is the leader" : "has won an election");
    return true;
  }

  private boolean isMajority(int votes) {
    return votes > servers.size() / 2;
  }

  void startTransfer(SimulatedMember from, SimulatedMember target, boolean reportsToPolicy) {
    Transfer transfer = new Transfer();
    transfer.initiator = from.daemon;
    transfer.from = from;
    transfer.target = target;
    transfer.reportsToPolicy = reportsToPolicy;
    transfer.due = cluster.now + cluster.messageDelay();
    transfer.deadline = cluster.now + TRANSFER_TIMEOUT;
    transfers.add(transfer);
    cluster.noteChange();
    cluster.trace(from.name, "starts a transfer to " + target.name);
  }

  /** A leader whose log is closed first hands over to its successor. */
  void handOverAtExit(SimulatedMember member, Facts.Peer successor) {
    if (leads(member)
        && successor != null
        && cluster.canTalk(member, cluster.member(successor.name()))) {
      follow(member, null, false);
      tryElection(cluster.member(successor.name()), true);
    }
  }

  /** Advances a transfer, and returns whether it has ended. */
  private boolean advance(Transfer transfer) {
    cluster.noteActivity();
    SimulatedMember target = transfer.target;
    if (cluster.now >= transfer.deadline || target.daemon == null) {
      return end(transfer, false);
    }
    if (cluster.now < transfer.due || !target.isActive()) {
      return false;
    }
    if (leads(target)) {
      return end(transfer, true);
    }
    Server server = serverOf(target);
    if (transfer.leaderSteppedDown) {
      return end(transfer, server.leader == null && tryElection(target, true));
    }
    SimulatedMember leader = server.leader == null ? null : cluster.member(server.leader);
    boolean requested = target.equals(transfer.from) || cluster.canTalk(transfer.from, target);
    transfer.due = cluster.now + cluster.messageDelay();
    if (requested
        && !cluster.dropsTransfers
        && leader != null
        && leads(leader)
        && cluster.canTalk(target, leader)
        && server.logLength == serverOf(leader).logLength) {
      follow(leader, null, false);
      follow(target, null, false);
      transfer.leaderSteppedDown = true;
    }
    return false;
  }

  private boolean end(Transfer transfer, boolean succeeded) {
    if (transfer.reportsToPolicy) {
      transfer.initiator.transfer = succeeded ? Facts.Transfer.SUCCEEDED : Facts.Transfer.FAILED;
    }
    if (!succeeded) {
      cluster.trace(transfer.from.name, "has failed to transfer to " + transfer.target.name);
    }
    return true;
  }
}
