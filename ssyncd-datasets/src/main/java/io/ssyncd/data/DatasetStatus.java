package io.ssyncd.data;

import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The status of a dataset. The last four components are local to this host; the others describe the
 * cluster.
 *
 * @param liveMember the member on which the dataset is live according to the Raft log; null before
 *     {@link Datasets#startReplication}
 * @param serving whether that member is reachable and confirms that the dataset is live
 * @param failingMembers the reachable members whose last operation failed; their recorded state may
 *     be outdated
 * @param origin a description of how the dataset went live; may be empty
 * @param generations the retained generations, oldest first
 * @param replicas the replicas of all other balancers, by member name
 * @param preservedCopies this host's preserved copies, which {@link Datasets#dropPreservedCopy}
 *     accepts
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
   * @param generation its newest complete generation; null if it has none
   * @param timeSinceInSync the time since the replica was last known to equal the live dataset,
   *     which bounds the data loss of a failover; null if it has no generation
   * @param bytesBehind the approximate number of bytes written between its generation and the
   *     newest one
   */
  public record Replica(
      String member,
      boolean reachable,
      State state,
      @Nullable GenerationName generation,
      @Nullable Duration timeSinceInSync,
      long bytesBehind) {}

  /** How a replica compares with the leader's newest snapshot of the dataset. */
  public enum State {
    /** The replica has the leader's newest snapshot. */
    SAME,
    /** The replica's newest snapshot is older than the leader's. */
    BEHIND,
    /**
     * The replica has a snapshot that is not in the history of the leader's dataset. The diverged
     * data will be set aside for the operator.
     */
    DIVERGED,
    /** The member has no complete snapshot of the dataset. */
    NONE
  }
}
