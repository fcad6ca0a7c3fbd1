package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSet;
import io.ssyncd.files.Hash;
import io.ssyncd.node.ClusterLink;
import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Caches the state of the file sets on the other members. Each member publishes a digest of its
 * states, and this class requests the full states when that digest changes. Thread-safe.
 */
final class FileSetPeerStates {
  private static final Logger log = LoggerFactory.getLogger(FileSetPeerStates.class);

  /**
   * The length of the digest that a member publishes as its notice. Release 1.3.0 withholds paths
   * named {@code 4913} while any member publishes fewer bytes.
   */
  private static final int NOTICE_BYTES = 9;

  private final ClusterLink link;
  private final Supplier<SortedMap<String, FileSetMemberState>> localStates;
  private final FileSetTimings timings;
  private final Map<String, PeerReport> lastReports = new ConcurrentHashMap<>();
  private final Set<String> pendingRequests = ConcurrentHashMap.newKeySet();
  private volatile Runnable onUpdate = () -> {};
  private volatile long sinceNanos = System.nanoTime();

  /**
   * Another member's last response to a poll for its file set states.
   *
   * @param atNanos when the response arrived
   * @param stateDigest the hash of its states that the member had announced at that time; a
   *     different hash means that the response is outdated
   */
  private record PeerReport(
      SortedMap<String, FileSetMemberState> states, long atNanos, Bytes stateDigest) {}

  /**
   * @param localStates supplies the state of this member's file sets
   */
  FileSetPeerStates(
      ClusterLink link,
      Supplier<SortedMap<String, FileSetMemberState>> localStates,
      FileSetTimings timings) {
    this.link = link;
    this.localStates = localStates;
    this.timings = timings;
  }

  /** Sets the callback that runs whenever a member has responded with its states. */
  void setUpdateListener(Runnable listener) {
    onUpdate = listener;
  }

  /**
   * Sends a digest of this member's file set states to the other members. Then requests the full
   * states from each member whose cached states are outdated.
   *
   * @param pollEvenIfUnchanged whether to query every reachable load balancer, even if its digest
   *     is unchanged
   */
  void exchangeStatesWithPeers(boolean pollEvenIfUnchanged) {
    link.publish(
        Bytes.of(
            Hash.of(FileSetMemberState.encode(localStates.get())).bytes().toArray(),
            0,
            NOTICE_BYTES));
    Map<String, Bytes> notices = link.notices();
    for (ClusterLink.Member member : link.members()) {
      PeerReport last = lastReports.get(member.name());
      Bytes stateDigest = notices.getOrDefault(member.name(), Bytes.EMPTY);
      boolean due =
          pollEvenIfUnchanged
              || last == null
              || !last.stateDigest.equals(stateDigest)
              || hasElapsed(last.atNanos, timings.stateRefreshInterval());
      if (due
          && !member.self()
          && !member.witness()
          && member.reachable()
          && pendingRequests.add(member.name())) {
        requestFileSetStatesFrom(member.name(), stateDigest);
      }
    }
  }

  /**
   * Requests the file set states from every reachable load balancer, even if its advertised state
   * digest is unchanged.
   */
  void pollAllReachableBalancers() {
    exchangeStatesWithPeers(/* pollEvenIfUnchanged= */ true);
  }

  private void requestFileSetStatesFrom(String member, Bytes stateDigest) {
    var unused =
        fetchAndCacheFileSetStates(member, stateDigest)
            .whenComplete((done, error) -> pendingRequests.remove(member));
  }

  /**
   * Requests the file set states of all reachable balancers now. The future completes when every
   * request has succeeded or failed.
   */
  CompletableFuture<Void> fetchStatesFromReachableBalancers() {
    return CompletableFuture.allOf(
        link.members().stream()
            .filter(member -> !member.self() && !member.witness() && member.reachable())
            .map(this::fetchStateFrom)
            .toArray(CompletableFuture[]::new));
  }

  /** Requests one member's states now. The future also completes if the request fails. */
  CompletableFuture<Void> fetchStateFrom(ClusterLink.Member member) {
    return fetchAndCacheFileSetStates(member.name(), Bytes.EMPTY);
  }

  private CompletableFuture<Void> fetchAndCacheFileSetStates(String member, Bytes stateDigest) {
    return link.ask(member, FileSetPeerRequest.createFileSetStatesRequest().encode())
        .thenAccept(response -> cacheReportedFileSetStates(member, response, stateDigest))
        .exceptionally(
            error -> {
              log.debug("Could not get the state of the file sets from {}.", member, error);
              return null;
            });
  }

  /** Returns the names of the file sets that any member holds, including this member. */
  SortedSet<String> setNames() {
    SortedSet<String> names = new TreeSet<>();
    link.members().forEach(member -> names.addAll(statesOf(member).keySet()));
    return names;
  }

  private void cacheReportedFileSetStates(String member, byte[] response, Bytes stateDigest) {
    try {
      lastReports.put(
          member,
          new PeerReport(FileSetMemberState.decode(response), System.nanoTime(), stateDigest));
      onUpdate.run();
    } catch (IOException e) {
      log.warn(
          "{} reported the state of its file sets in a format that this release cannot read.",
          member,
          e);
    }
  }

  /**
   * Restarts the timeout after which rollouts stop waiting for a member that does not respond. Call
   * this method while this member is not the leader, and after this process was paused.
   */
  void resetMemberResponseTimeout() {
    sinceNanos = System.nanoTime();
  }

  /**
   * Returns the state of a file set on a member, or null if the member lacks the file set or has
   * never reported.
   */
  @Nullable FileSetMemberState stateOf(ClusterLink.Member member, String set) {
    return statesOf(member).get(set);
  }

  /**
   * Returns whether the member has ever reported the state of its file sets. Always true for this
   * member.
   */
  boolean hasReported(ClusterLink.Member member) {
    return member.self() || lastReports.containsKey(member.name());
  }

  /** Returns the file set states that a member last reported, by file set name. */
  SortedMap<String, FileSetMemberState> statesOf(ClusterLink.Member member) {
    PeerReport last = lastReports.get(member.name());
    return member.self()
        ? localStates.get()
        : last == null ? Collections.emptySortedMap() : last.states;
  }

  /**
   * Returns the members that are configured to hold a file set, whether reachable or not.
   *
   * @param set this member's configuration of the file set, or null if it has none. For null, all
   *     members except witnesses are returned
   */
  List<ClusterLink.Member> membersAssignedToFileSet(@Nullable FileSet set) {
    return link.members().stream()
        .filter(member -> !member.witness())
        .filter(
            member ->
                set == null || set.members().isEmpty() || set.members().contains(member.name()))
        .toList();
  }

  List<ClusterLink.Member> otherMembersAssignedToFileSet(FileSet set) {
    return membersAssignedToFileSet(set).stream().filter(member -> !member.self()).toList();
  }

  /**
   * Returns the members that a new version must wait for. Omits members that have been silent for
   * too long or do not have the file set configured.
   */
  List<ClusterLink.Member> membersRequiredForRollout(String name, @Nullable FileSet set) {
    return membersAssignedToFileSet(set).stream()
        .filter(member -> member.self() || !hasMemberTimedOut(member.name()))
        .filter(member -> !hasReported(member) || stateOf(member, name) != null)
        .toList();
  }

  private boolean hasMemberTimedOut(String member) {
    PeerReport last = lastReports.get(member);
    boolean silent = last == null || hasElapsed(last.atNanos, timings.absenceTimeout());
    return silent && hasElapsed(sinceNanos, timings.absenceTimeout());
  }

  private static boolean hasElapsed(long sinceNanos, Duration timeout) {
    return System.nanoTime() - sinceNanos >= timeout.toNanos();
  }
}
