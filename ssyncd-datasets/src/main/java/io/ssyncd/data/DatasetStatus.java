package io.ssyncd.data;

import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The status of a dataset. The components from {@code preservedCopies} onwards describe this host.
 * The others describe the cluster.
 *
 * @param liveMember the member on which the dataset is writable according to the Raft log; null
 *     before {@link Datasets#startReplication}
 * @param serving whether {@code liveMember} is reachable and confirms that the dataset is writable
 * @param failingMembers the reachable members whose last operation failed; their recorded state may
 *     be outdated
 * @param origin a description of how the dataset became writable on {@code liveMember}, such as by
 *     a failover; may be empty
 * @param generations the retained snapshots, oldest first
 * @param replicas the replicas of all other balancers, by member name
 * @param preservedCopies the names of the copies of conflicting data that this host keeps for the
 *     operator; see {@link Datasets#dropPreservedCopy}
 * @param freeBytes the free space in this host's pool; -1 if unknown
 * @param pulledBytes the bytes that this daemon has received
 * @param failures the number of this daemon's failed replication cycles
 */
public record DatasetStatus(
    String name,
    @Nullable String liveMember,
    boolean serving,
    List<String> failingMembers,
    String origin,
    List<Generation> generations,
    List<Replica> replicas,
    List<String> preservedCopies,
    long freeBytes,
    long pulledBytes,
    long failures) {

  /**
   * The status of one member's replica.
   *
   * @param generation the name of the replica's newest complete snapshot; null if it has none
   * @param timeSinceInSync the time since the replica was last known to equal the leader's writable
   *     dataset, which bounds the data loss of a failover; null if the replica has no snapshot
   * @param bytesBehind the approximate number of bytes written between the replica's snapshot and
   *     the leader's newest one
   */
  public record Replica(
      String member,
      boolean reachable,
      ReplicaSyncState state,
      @Nullable GenerationName generation,
      @Nullable Duration timeSinceInSync,
      long bytesBehind) {}

  /** How a replica compares with the leader's newest snapshot of the dataset. */
  public enum ReplicaSyncState {
    /** The replica has the leader's newest snapshot. */
    SAME,
    /** The replica's newest snapshot is older than the leader's. */
    BEHIND,
    /**
     * The replica has a snapshot that is not in the history of the leader's dataset. ssyncd will
     * roll the replica back, and keep the diverged data for the operator as a preserved copy.
     */
    DIVERGED,
    /** The member has no complete snapshot of the dataset. */
    NONE
  }
}
