package io.ssyncd.log.atomix;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.atomix.codec.LastLogPosition;
import io.ssyncd.log.atomix.net.Transport;
import io.ssyncd.log.atomix.peers.RaftPeerProber;
import io.ssyncd.log.atomix.roster.ClusterStateResponse;
import io.ssyncd.log.atomix.roster.Membership;
import io.ssyncd.log.atomix.roster.VotingRestrictionAfterLogLoss;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Forms or joins a cluster when this member starts without a Raft log. It polls the configured
 * members until one of these cases applies:
 *
 * <ul>
 *   <li>A majority, including this member, has no log, and no reachable member has one. These
 *       members form a new cluster from the configuration. A peer that rejected this member as a
 *       non-member counts as having a log until it reports otherwise.
 *   <li>Another member has a log, and its member list includes this member. This member adopts that
 *       list and copies the log.
 * </ul>
 *
 * <p>If the cluster already counts this member as a voter, the member may have lost an earlier log.
 * Before it joins, it waits until enough other voters have reported where their logs end. It votes
 * normally only once it has caught up with them; see {@link VotingRestrictionAfterLogLoss}.
 *
 * <p>A member that is not listed, or gets no responses, keeps polling and never forms a cluster
 * alone. Runs on the thread of {@link RaftPeerProber}.
 */
final class ClusterBootstrap {
  private static final Logger log = LoggerFactory.getLogger(ClusterBootstrap.class);

  private static final String SUBJECT = "ssyncd-meet";
  private static final Duration POLL_INTERVAL = Duration.ofMillis(100);
  private static final Duration RESPONSE_TIMEOUT = Duration.ofSeconds(1);
  private static final byte[] NONE = new byte[0];

  private final LogConfig config;
  private final Transport transport;
  private final Membership membership;
  private final EmbeddedRaftServer raftServer;
  private final ScheduledExecutorService thread;
  private final Map<String, ClusterStateResponse> responses = new HashMap<>();

  /** The members for which at least one request has succeeded or failed. */
  private final Set<String> polled = new HashSet<>();

  /** Each peer's rejection of this host as a non-member, kept until that peer sends its state. */
  private final Map<String, String> rejections = new ConcurrentHashMap<>();

  private volatile boolean joined;
  private volatile @Nullable String waitReason;

  ClusterBootstrap(
      LogConfig config,
      Transport transport,
      Membership membership,
      EmbeddedRaftServer raftServer,
      ScheduledExecutorService thread) {
    this.config = config;
    this.transport = transport;
    this.membership = membership;
    this.raftServer = raftServer;
    this.thread = thread;
  }

  /**
   * Starts serving cluster state requests. If this member has no Raft log, also starts forming or
   * joining a cluster.
   */
  void start() {
    transport.registerHandler(
        SUBJECT,
        (from, bytes) ->
            raftServer.clusterJoiner().clusterInfo().thenApply(ClusterStateResponse::encode));
    if (raftServer.clusterJoiner().hasJoined()) {
      joined = true;
    } else if (config.members().size() == 1) {
      completeJoin(null, LastLogPosition.EMPTY, 0);
    } else {
      thread.execute(this::pollClusterInfoUntilJoined);
    }
  }

  void stop() {
    transport.unregisterHandler(SUBJECT);
  }

  /**
   * Returns why this member cannot join its cluster yet, or null if it has joined or no peer has
   * responded.
   */
  @Nullable String reasonNotJoined() {
    if (joined) {
      return null;
    }
    String reason = waitReason;
    return reason != null
        ? reason
        : rejections.values().stream()
            .findFirst()
            .map(
                rejection ->
                    rejection
                        + "; this member cannot join until you start that member again and add "
                        + config.member()
                        + " to its cluster")
            .orElse(null);
  }

  /** Returns whether this member has formed or joined its cluster. */
  boolean hasJoinedCluster() {
    return joined;
  }

  private void pollClusterInfoUntilJoined() {
    if (joined || thread.isShutdown()) {
      return;
    }
    List<String> others = otherMembers(membership.memberList().members().keySet());
    responses.keySet().retainAll(others);
    rejections.keySet().retainAll(others);
    for (String other : others) {
      var unused =
          transport
              .sendRequest(other, SUBJECT, NONE, RESPONSE_TIMEOUT)
              .whenCompleteAsync((bytes, error) -> onClusterStateResponse(other, bytes), thread);
    }
    var unused =
        thread.schedule(
            this::pollClusterInfoUntilJoined, POLL_INTERVAL.toMillis(), TimeUnit.MILLISECONDS);
  }

  private List<String> otherMembers(Iterable<String> members) {
    List<String> others = new ArrayList<>();
    members.forEach(
        member -> {
          if (!member.equals(config.member())) {
            others.add(member);
          }
        });
    return others;
  }

  private void onClusterStateResponse(String respondingMember, byte @Nullable [] bytes) {
    if (joined) {
      return;
    }
    polled.add(respondingMember);
    rememberRejections();
    try {
      if (bytes == null) {
        responses.remove(respondingMember);
      } else {
        rejections.remove(respondingMember);
        responses.put(respondingMember, ClusterStateResponse.decode(bytes));
        tryToJoinOrFormCluster();
      }
    } catch (IllegalArgumentException e) {
      log.warn("Ignoring an invalid response from {}: {}.", respondingMember, e.getMessage());
    } catch (RuntimeException e) {
      log.error("This member failed to join its cluster.", e);
    }
  }

  private void rememberRejections() {
    for (String peer : polled) {
      String rejection = transport.membershipRejectionReason(peer);
      if (rejection != null) {
        rejections.put(peer, rejection);
      }
    }
  }

  private void tryToJoinOrFormCluster() {
    ClusterStateResponse newestInfo =
        responses.values().stream()
            .filter(ClusterStateResponse::isClusterFormed)
            .max(Comparator.comparing((ClusterStateResponse one) -> one.configuration().index()))
            .orElse(null);
    if (newestInfo != null) {
      joinExistingCluster(newestInfo);
    } else if (responses.size() + 1 > config.members().size() / 2
        && !mayBelongToExistingCluster()) {
      log.info("{} is forming a new cluster with {}.", config.member(), responses.keySet());
      completeJoin(null, LastLogPosition.EMPTY, 0);
    }
  }

  /**
   * Returns whether a configured member may already run this cluster without this member. Two hosts
   * that await their addition to a cluster of one would otherwise form a second cluster.
   */
  private boolean mayBelongToExistingCluster() {
    return !rejections.isEmpty()
        || !polled.containsAll(otherMembers(membership.memberList().members().keySet()));
  }

  private void joinExistingCluster(ClusterStateResponse newestInfo) {
    membership.replaceMemberListIfNewer(newestInfo.memberList());
    String self = config.member();
    if (!newestInfo.configuration().memberTypes().containsKey(self)) {
      waitReason = self + " is not a member of this cluster yet";
    } else if (!newestInfo.configuration().isVoter(self)) {
      log.info("{} was added to the cluster and is copying the Raft log from the leader.", self);
      completeJoin(newestInfo, LastLogPosition.EMPTY, newestInfo.term());
    } else {
      rejoinAsVoter(newestInfo);
    }
  }

  private void rejoinAsVoter(ClusterStateResponse newestInfo) {
    List<String> voters = otherMembers(newestInfo.configuration().voters());
    int needed = Math.min(voters.size(), (voters.size() + 1) / 2 + 1);
    List<ClusterStateResponse> voterResponses =
        voters.stream().map(responses::get).filter(java.util.Objects::nonNull).toList();
    if (voterResponses.size() < needed) {
      waitReason =
          String.format(
              "%s is new or has lost its Raft log, so it waits until %d of the members %s are"
                  + " reachable (reachable now: %d)",
              config.member(), needed, voters, voterResponses.size());
      return;
    }
    LastLogPosition catchUpTarget =
        voterResponses.stream()
            .map(ClusterStateResponse::lastEntry)
            .max(Comparator.naturalOrder())
            .orElse(LastLogPosition.EMPTY);
    long term = voterResponses.stream().mapToLong(ClusterStateResponse::term).max().orElse(0);
    log.info(
        "{} is rejoining with an empty Raft log. It votes normally again once it has copied the log"
            + " up to entry {}.",
        config.member(),
        catchUpTarget.index());
    completeJoin(newestInfo, catchUpTarget, term);
  }

  private void completeJoin(
      @Nullable ClusterStateResponse clusterInfo, LastLogPosition catchUpTarget, long term) {
    joined = true;
    waitReason = null;
    raftServer
        .clusterJoiner()
        .joinOrFormCluster(
            clusterInfo == null ? null : clusterInfo.configuration(), catchUpTarget, term);
  }
}
