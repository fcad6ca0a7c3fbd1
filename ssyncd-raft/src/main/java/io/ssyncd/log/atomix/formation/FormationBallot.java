package io.ssyncd.log.atomix.formation;

import io.ssyncd.log.atomix.roster.ClusterIdentity;
import io.ssyncd.log.atomix.roster.FormationVote;
import java.util.Collection;
import java.util.Comparator;
import java.util.Map;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * One attempt to choose a new cluster's identity: the proposer's side of single-decree Paxos
 * (Lamport, Paxos Made Simple, section 2.2). It uses no clock, thread or I/O.
 *
 * <p>The proposer may use the chosen identity only while its own promise is still this ballot.
 *
 * @param clusterSize the number of configured members
 * @param newId the ID to propose unless an earlier ballot may have chosen one
 * @param backup the fingerprint of the proposer's backup, or 0
 * @param restoredIndex the last log index that this backup covers, or 0
 */
public record FormationBallot(
    long number, int clusterSize, long newId, long backup, long restoredIndex) {
  /** Returns a ballot number above all promises. Its random half keeps it unique. */
  public static long nextNumber(Collection<PeerState> peers, RandomGenerator random) {
    long highest = peers.stream().mapToLong(peer -> peer.vote().promised()).max().orElse(0);
    return ((highest >>> 32) + 1) << 32 | Integer.toUnsignedLong(random.nextInt());
  }

  public StateRequest prepareRequest() {
    return new StateRequest(number, null);
  }

  /** Returns the request for the second phase, or null if no majority has promised. */
  public @Nullable StateRequest acceptRequest(Map<String, PeerState> prepareResponses) {
    Map<String, PeerState> promises = new TreeMap<>(prepareResponses);
    promises.values().removeIf(peer -> !takesPart(peer) || peer.vote().promised() != number);
    if (promises.size() <= clusterSize / 2) {
      return null;
    }
    Map<String, Long> founders = new TreeMap<>();
    promises.forEach((name, peer) -> founders.put(name, peer.directoryId()));
    // If all members have promised, none uses an earlier identity, and none can start to. Reviving
    // it could give a new history the identity of directories that were moved aside.
    ClusterIdentity proposal =
        promises.values().stream()
            .filter(peer -> promises.size() < clusterSize)
            .map(PeerState::vote)
            .max(Comparator.comparingLong(FormationVote::acceptedBallot))
            .map(FormationVote::accepted)
            .filter(earlier -> earlier.backup() == backup)
            .orElseGet(() -> new ClusterIdentity(newId, founders, backup, restoredIndex));
    return new StateRequest(number, proposal);
  }

  public boolean isChosen(Map<String, PeerState> acceptResponses) {
    return acceptResponses.values().stream()
            .filter(peer -> takesPart(peer) && peer.vote().acceptedBallot() == number)
            .count()
        > clusterSize / 2;
  }

  private boolean takesPart(PeerState peer) {
    return !peer.hasJoined() && peer.backup() == backup;
  }
}
