package io.ssyncd.data;

import io.ssyncd.node.Warning;
import java.io.IOException;
import java.util.List;

/**
 * The operator API for a member's datasets. Commands block until they finish. They throw a {@link
 * DatasetException} with {@link DatasetException.FailureReason#REFUSED} for invalid requests, such
 * as an unknown dataset; other failures may be temporary. Thread-safe.
 */
public interface Datasets extends AutoCloseable {
  /** Returns the status of all datasets, sorted by name. Never blocks. */
  List<DatasetStatus> status();

  /** Returns the current dataset warnings for operators. Never blocks. */
  List<Warning> warnings();

  /**
   * Starts replicating a dataset by taking its first snapshot at the location that applications
   * use. This member must be the leader.
   *
   * @param force whether to restart a dataset that is already replicated; the other members then
   *     set their existing replicas aside for the operator
   */
  Generation startReplication(String set, boolean force) throws IOException;

  /**
   * Makes the leader take a snapshot now if the dataset has changed, and returns the newest
   * generation. Works on any balancer.
   */
  Generation takeSnapshot(String set) throws IOException;

  /** Updates this member's replica to the newest generation now, and returns that generation. */
  Generation updateLocalReplica(String set) throws IOException;

  /**
   * Destroys a preserved copy listed in {@link DatasetStatus#preservedCopies}.
   *
   * @return the datasets or paths that were destroyed, or would be in a dry run
   */
  List<String> dropPreservedCopy(String name, boolean dryRun) throws IOException;

  /**
   * Stops dataset replication; call this after Raft has stopped. Waits up to a minute for the next
   * leader to pull the datasets that were live on this member.
   */
  @Override
  void close();
}
