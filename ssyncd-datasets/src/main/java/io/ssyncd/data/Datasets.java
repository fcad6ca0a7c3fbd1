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
   * Starts replicating a dataset. The data that applications use on this member becomes the first
   * snapshot. This member must be the leader.
   *
   * @param restartIfAlreadyStarted whether to start over if the dataset is already replicated; the
   *     other members then keep their old replicas as separate copies for the operator
   */
  Generation startReplication(String datasetName, boolean restartIfAlreadyStarted)
      throws IOException;

  /**
   * Makes the leader take a snapshot of the named dataset now, if the data has changed. Returns the
   * newest snapshot. May be called on any balancer.
   */
  Generation takeSnapshot(String datasetName) throws IOException;

  /**
   * Updates this member's replica of the named dataset to the newest snapshot now, and returns that
   * snapshot.
   */
  Generation updateLocalReplica(String datasetName) throws IOException;

  /**
   * Destroys a preserved copy, which is conflicting data that ssyncd kept for the operator instead
   * of overwriting it.
   *
   * @param name one of {@link DatasetStatus#preservedCopies}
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
