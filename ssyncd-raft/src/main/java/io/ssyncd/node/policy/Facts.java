package io.ssyncd.node.policy;

import io.ssyncd.log.collect.Lists;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.NodeState;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What one member observes at one moment. This is the input of {@link LeadershipPolicy}.
 *
 * @param peers the other members
 * @param transfer the progress of the last transfer that the policy started
 * @param stalled whether the node thread has stopped making progress; {@code local} is then
 *     outdated
 */
public record Facts(
    Raft raft, Local local, Vip vip, List<Peer> peers, Transfer transfer, boolean stalled) {

  /** Returns the other member of that name, or null. */
  public @Nullable Peer peer(@Nullable String name) {
    for (Peer peer : peers) {
      if (peer.name().equals(name)) {
        return peer;
      }
    }
    return null;
  }

  /** Returns whether no balancer with a working daemon is known to hold the VIP. */
  public boolean isVipUnattended() {
    return vip.absent()
        && !Lists.any(
            peers,
            peer ->
                peer.holdsVip()
                    && peer.reachable()
                    && !peer.readiness().readinessFor(MemberReadiness.DAEMON).isProblem());
  }

  /**
   * Returns whether no other member can be serving clients whose sessions no leader receives. A
   * missing member serves none while a member that replicates holds the VIP.
   */
  boolean peersReplicate() {
    return !Lists.any(peers, Peer::mayServeUnreplicated)
        || Lists.any(peers, peer -> peer.holdsVip() && !peer.mayServeUnreplicated());
  }

  /**
   * @param leader the leader's name, which can be this member's own; null if unknown
   * @param electedByFailover whether this leader won an election that it did not request
   */
  public record Raft(
      boolean leads,
      @Nullable String leader,
      long term,
      boolean quorum,
      boolean electedByFailover) {}

  /**
   * @param promotionStart when this leader began its promotion, on the policy's clock; null if it
   *     has not begun
   * @param promoted whether this leader has written all records to its proxies and kernel
   * @param restored whether the proxies and the kernel hold this member's replica, from a promotion
   *     or from a write without a quorum; false again once it follows another leader
   * @param restoreEnded whether a write of the replica has ended or failed since the quorum was
   *     lost
   * @param refusedRecords describes the records that a proxy or the kernel refused; null if none
   * @param changesCommitted whether this leader has committed all records that its proxies and
   *     kernel held when it began to ingest
   * @param readiness this host's readiness, without cluster-wide problems
   * @param hasRecords whether the replica has records, or probably will once its log is read
   * @param caughtUp whether this member has applied the committed log once since its start
   * @param neverUpToDate whether the data directory has never been up to date, as on a new or wiped
   *     member
   */
  public record Local(
      NodeState stage,
      @Nullable Long promotionStart,
      boolean promoted,
      boolean restored,
      boolean restoreEnded,
      @Nullable String refusedRecords,
      boolean changesCommitted,
      MemberReadiness readiness,
      boolean hasRecords,
      boolean caughtUp,
      boolean neverUpToDate,
      boolean maintenance,
      boolean stopping) {}

  /**
   * @param here whether this host is known to hold the VIP
   * @param absent whether it is known not to. Both are false if the VIP is not watched.
   * @param outdated whether the VIP has not been polled since this member lost leadership
   * @param keepalivedStopped whether keepalived is dead, which can leave an unused VIP behind
   * @param keepalivedFault whether keepalived is in FAULT for a reason other than the track file
   * @param guarded whether keepalived runs the guard, which lets a host serve without a working
   *     daemon
   * @param leftToGuard whether the guard still decides, because this daemon has just started or has
   *     hung
   * @param failing whether the guard has found that the VIP no longer serves clients
   */
  public record Vip(
      boolean here,
      boolean absent,
      boolean outdated,
      boolean keepalivedStopped,
      boolean keepalivedFault,
      boolean guarded,
      boolean leftToGuard,
      boolean failing) {}

  /**
   * Another member, as its last status message describes it. The message outlives the member's
   * reachability.
   *
   * @param stage null if the member has sent no status message since this daemon started
   * @param unreplicated whether it has sessions that it must become leader to replicate
   * @param hasRecords whether its replica has records
   * @param ledRecently whether it led in the last 2.5 s. Such a member may have crashed and only
   *     appear reachable.
   * @param lagging whether it is far behind the Raft log
   * @param serviceLag the total replication lag of its file sets and datasets
   */
  public record Peer(
      String name,
      boolean witness,
      boolean voter,
      boolean reachable,
      @Nullable NodeState stage,
      MemberReadiness readiness,
      boolean holdsVip,
      boolean unreplicated,
      boolean hasRecords,
      boolean ledRecently,
      boolean lagging,
      long serviceLag,
      long appliedIndex) {

    /** Returns whether it may be serving clients whose sessions no leader receives. */
    boolean mayServeUnreplicated() {
      return !witness
          && (!reachable
              || stage == null
              || unreplicated
              || readiness.readinessFor(MemberReadiness.DAEMON).isProblem());
    }

    /** Returns whether it is a reachable, voting balancer that is not in maintenance mode. */
    public boolean canLead() {
      return !witness && voter && reachable && !readiness.isInMaintenance();
    }
  }

  /** The progress of a leadership transfer. Before the first one, the value is SUCCEEDED. */
  public enum Transfer {
    RUNNING,
    SUCCEEDED,
    FAILED
  }
}
