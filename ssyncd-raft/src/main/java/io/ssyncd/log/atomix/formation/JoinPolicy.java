package io.ssyncd.log.atomix.formation;

import io.ssyncd.log.atomix.codec.LastLogPosition;
import io.ssyncd.log.atomix.roster.ClusterIdentity;
import io.ssyncd.log.atomix.roster.ClusterStateResponse;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BinaryOperator;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides from one round of responses whether a member without a Raft log joins a cluster, forms
 * one or waits. It uses no clock, thread or I/O. The first rule that applies decides:
 *
 * <ol>
 *   <li>If a majority of some cluster responds, this member joins that cluster.
 *   <li>If any member was given a backup, clusters that are not being formed from it are ignored
 *       from here on, because the operator is replacing them.
 *   <li>If members of several clusters respond, the operator must choose.
 *   <li>If members of one cluster respond, this member joins it.
 *   <li>A majority of the configured members forms a cluster if it has the same backup, or if no
 *       member has one.
 * </ol>
 */
public final class JoinPolicy {
  private final String self;
  private final PeerState own;
  private final Set<String> configured;
  private final SortedMap<String, PeerState> responses;

  /**
   * @param responses the members that responded, including the local one
   */
  private JoinPolicy(String self, Set<String> configured, Map<String, PeerState> responses) {
    this.self = self;
    this.own = Objects.requireNonNull(responses.get(self));
    this.configured = configured;
    this.responses = new TreeMap<>(responses);
  }

  /**
   * @param configured the members in the local configuration
   * @param responses the members that responded, including the local one
   * @param rejected whether a peer has rejected this host as a non-member. That peer may run a
   *     cluster, and two hosts that await their addition to it must not form a second one.
   */
  public static JoinDecision decide(
      String self, Set<String> configured, Map<String, PeerState> responses, boolean rejected) {
    return new JoinPolicy(self, configured, responses).decide(rejected);
  }

  /** The responding members of one cluster. */
  private record Cluster(@Nullable ClusterIdentity identity, SortedMap<String, PeerState> members) {
    PeerState newest() {
      return Collections.max(
          members.values(),
          Comparator.comparing((PeerState peer) -> peer.cluster().configuration().index())
              .thenComparing(peer -> peer.cluster().memberList().index()));
    }

    boolean hasMajority() {
      List<String> voters = newest().cluster().configuration().voters();
      return voters.stream().filter(members::containsKey).count() > voters.size() / 2;
    }
  }

  private JoinDecision decide(boolean rejected) {
    List<Cluster> clusters = findClusters();
    SortedSet<String> restoring = membersThat(peer -> peer.backup() != 0);
    if (clusters.stream().anyMatch(Cluster::hasMajority)) {
      clusters.removeIf(cluster -> !cluster.hasMajority());
    } else if (!restoring.isEmpty()) {
      clusters.removeIf(cluster -> !isBeingRestored(cluster));
    }
    if (clusters.size() > 1) {
      return new JoinDecision.Wait(
          "the members %s hold the histories of different clusters, so %s joins neither; choose one history, then stop each member of the others, move its data directory aside and start it again"
              .formatted(clusters.stream().map(each -> each.members().keySet()).toList(), self),
          null);
    }
    return clusters.isEmpty() ? form(restoring, rejected) : join(clusters.get(0));
  }

  private List<Cluster> findClusters() {
    SortedMap<String, PeerState> left = new TreeMap<>(responses);
    left.values().removeIf(peer -> !peer.hasHistory());
    List<Cluster> clusters = new ArrayList<>();
    while (!left.isEmpty()) {
      ClusterIdentity identity =
          left.values().stream()
              .map(PeerState::identity)
              .filter(Objects::nonNull)
              .max(Comparator.comparingLong(ClusterIdentity::generation))
              .orElse(null);
      SortedMap<String, PeerState> members = new TreeMap<>(left);
      members.entrySet().removeIf(each -> !each.getValue().belongsTo(identity, each.getKey()));
      left.keySet().removeAll(members.keySet());
      clusters.add(new Cluster(identity, members));
    }
    return clusters;
  }

  /** Tells a cluster that is forming from a given backup from an earlier one of the same file. */
  private boolean isBeingRestored(Cluster cluster) {
    ClusterIdentity identity = cluster.identity();
    if (identity == null || identity.backup() == 0) {
      return false;
    }
    boolean untouched =
        cluster.members().values().stream()
            .allMatch(peer -> identity.origin().isAtLeastAsUpToDateAs(peer.cluster().lastEntry()));
    return responses.entrySet().stream()
        .filter(each -> each.getValue().backup() == identity.backup())
        .anyMatch(each -> untouched || isFounder(each.getKey(), each.getValue(), identity));
  }

  private JoinDecision form(SortedSet<String> restoring, boolean rejected) {
    SortedSet<String> founders =
        membersThat(peer -> !peer.hasHistory() && peer.backup() == own.backup());
    boolean majority = founders.size() > configured.size() / 2;
    if (!restoring.isEmpty()) {
      return majority && own.backup() != 0
          ? new JoinDecision.Form(founders)
          : new JoinDecision.Wait(
              "a cluster is formed from a backup only when %d of the members %s run with an empty directory and the same backup; %s; restart the other members with the same file%s"
                  .formatted(
                      configured.size() / 2 + 1,
                      new TreeSet<>(configured),
                      describeBackups(restoring),
                      describeIgnoredMembers()),
              null);
    }
    if (!majority || rejected) {
      return new JoinDecision.Wait(null, null);
    }
    // A directory from before 1.2.0 can hold a Raft configuration, but neither an entry nor an
    // identity. Its member takes part in no ballot, so the identity is committed later instead.
    return membersThat(PeerState::hasJoined).isEmpty()
        ? new JoinDecision.Form(founders)
        : JoinDecision.Join.newCluster(null);
  }

  private String describeBackups(SortedSet<String> restoring) {
    boolean differ = restoring.stream().map(name -> stateOf(name).backup()).distinct().count() > 1;
    return differ
        ? String.join(" and ", restoring) + " were not all given the same file"
        : "a backup was given only to " + String.join(" and ", restoring);
  }

  private String describeIgnoredMembers() {
    SortedSet<String> ignored = membersThat(PeerState::hasHistory);
    return ignored.isEmpty()
        ? ""
        : "; the data on "
            + String.join(" and ", ignored)
            + " may be newer; to keep it, start the other members without a backup";
  }

  /**
   * Returns the catch-up target of a rolled-back member, or empty while too few voters respond. The
   * rules are those for a voter that has lost its log.
   *
   * @param responses the members that responded, including the local one
   */
  public static Optional<LastLogPosition> targetAfterRollback(
      String self, Map<String, PeerState> responses) {
    JoinPolicy policy = new JoinPolicy(self, responses.keySet(), responses);
    for (Cluster cluster : policy.findClusters()) {
      if (policy.own.isRolledBack()
          && cluster.members().containsKey(self)
          && policy.join(cluster) instanceof JoinDecision.Join join) {
        return Optional.of(join.catchUpTarget());
      }
    }
    return Optional.empty();
  }

  /**
   * Returns the responding members of another cluster that counts this member as its own and has a
   * majority without it. Returns an empty set if there is no such cluster.
   *
   * @param responses the members that responded, including the local one
   */
  public static Set<String> findRunningFormerCluster(
      String self, Map<String, PeerState> responses) {
    return new JoinPolicy(self, responses.keySet(), responses)
        .findClusters().stream()
            .filter(cluster -> !cluster.members().containsKey(self) && cluster.hasMajority())
            .filter(cluster -> cluster.newest().cluster().memberList().contains(self))
            .<Set<String>>map(cluster -> cluster.members().keySet())
            .findFirst()
            .orElse(Set.of());
  }

  private JoinDecision join(Cluster cluster) {
    ClusterIdentity identity = cluster.identity();
    PeerState newest = cluster.newest();
    ClusterStateResponse.RaftConfiguration raft = newest.cluster().configuration();
    if (!raft.memberTypes().containsKey(self)) {
      return new JoinDecision.Wait(self + " is not a member of this cluster yet", newest);
    }
    long term =
        cluster.members().values().stream().mapToLong(p -> p.cluster().term()).max().orElse(0);
    if (!own.isRolledBack() && (!raft.isVoter(self) || isFounder(self, own, identity))) {
      return new JoinDecision.Join(identity, newest.cluster(), LastLogPosition.EMPTY, term);
    }
    // This voter may have acknowledged entries that it has lost. Every majority that stored an
    // entry must therefore include a member that responds and still has its log.
    List<String> voters = raft.voters();
    List<String> silent = voters.stream().filter(name -> !responses.containsKey(name)).toList();
    long intact =
        responses.entrySet().stream()
            .filter(each -> voters.contains(each.getKey()) && !each.getValue().isRolledBack())
            .filter(
                each ->
                    cluster.members().containsKey(each.getKey())
                        || isFounder(each.getKey(), each.getValue(), identity))
            .count();
    if (!silent.isEmpty() && intact <= voters.size() / 2) {
      return new JoinDecision.Wait(
          "%s is new or has lost its Raft log, so it waits until more members are reachable (unreachable now: %s)"
              .formatted(self, String.join(", ", silent)),
          newest);
    }
    // A member that is still catching up stands for the silent members that it once heard from.
    LastLogPosition target =
        cluster.members().values().stream()
            .flatMap(
                peer ->
                    silent.isEmpty() || peer.isRolledBack()
                        ? Stream.of(peer.cluster().lastEntry())
                        : Stream.of(peer.cluster().lastEntry(), peer.catchUpTarget()))
            .reduce(
                identity == null ? LastLogPosition.EMPTY : identity.origin(),
                BinaryOperator.maxBy(Comparator.naturalOrder()));
    return new JoinDecision.Join(
        silent.isEmpty() ? branchIfMajorityIsLost(cluster, voters) : identity,
        newest.cluster(),
        target,
        term);
  }

  /** Members that rejoin at the same time compute the same branch, from all directory IDs. */
  private @Nullable ClusterIdentity branchIfMajorityIsLost(Cluster cluster, List<String> voters) {
    ClusterIdentity identity = cluster.identity();
    long branch = voters.stream().mapToLong(name -> stateOf(name).directoryId()).sum();
    long lost =
        voters.stream()
            .filter(
                name ->
                    cluster.members().containsKey(name)
                        ? stateOf(name).isCatchingUp()
                        : !isFounder(name, stateOf(name), identity))
            .count();
    if (identity == null || identity.branch() == branch || lost <= voters.size() / 2) {
      return identity;
    }
    Map<String, Long> survivors = new TreeMap<>();
    cluster.members().forEach((name, peer) -> survivors.put(name, peer.directoryId()));
    return identity.branch(branch, survivors);
  }

  /** Returns whether a member can start from the beginning of the history as one of its voters. */
  public static boolean isFounder(String name, PeerState peer, @Nullable ClusterIdentity identity) {
    return identity != null
        && peer.belongsTo(identity, name)
        && (identity.backup() == 0 || identity.backup() == peer.backup());
  }

  private SortedSet<String> membersThat(Predicate<PeerState> condition) {
    SortedSet<String> names = new TreeSet<>(responses.keySet());
    names.removeIf(name -> !configured.contains(name) || !condition.test(stateOf(name)));
    return names;
  }

  private PeerState stateOf(String member) {
    return Objects.requireNonNull(responses.get(member));
  }
}
