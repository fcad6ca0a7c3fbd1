package io.ssyncd.node;

import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.StateMachine;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * Something replicated that is no table of records: a state machine of its own, driven by the same
 * log, on every member of the cluster, witnesses too. It is part of the snapshots and of what the
 * members compare.
 *
 * <p>Entries are applied in the order of the log by one thread, for which readers of the table
 * wait: at once, and the same on every member, so by nothing but the entries. What takes time is
 * begun from there and done elsewhere. Entries may be committed more than once.
 */
public interface ClusterService extends StateMachine, ReplicatedLog.Questions {
  /**
   * Names it in entries, questions and notices: {@link io.ssyncd.log.EntryCodec#FIRST_SERVICE} to
   * 255, the same in all releases, never used again for another.
   */
  int code();

  /** The node starts: before the first entry is applied. Does not block. */
  void start(ClusterLink link);

  /**
   * This node leads, and its table is up to date; its sinks are being written. The address that
   * traffic comes to is drawn here once this is done, or when the promotion's deadline has passed.
   *
   * @param epoch log index of the entry that began the leadership
   * @param fence whether it lasts
   */
  CompletionStage<Void> promoted(long epoch, WriteOrder.Fence fence);

  /**
   * What this node could not serve if it led, each in a few words that are the same on all members.
   * Like a Pound that is away, it makes another member the better leader. Does not block.
   */
  default List<String> lacks() {
    return List.of();
  }

  /**
   * Reports whether this member could take over each subject of the service, such as {@code dataset
   * www}. A subject has the same name on all members. The node calls this about ten times a second
   * on its own thread, so it must not block. By default, each entry of {@link #lacks} is
   * unavailable.
   */
  default Map<String, Readiness> readiness() {
    Map<String, Readiness> subjects = new TreeMap<>();
    lacks()
        .forEach(
            subject ->
                subjects.put(
                    subject,
                    Readiness.unavailable(
                        "the member would be unable to serve this data after a failover")));
    return subjects;
  }

  /** How far a member is behind: of heirs otherwise alike the least leads. Does not block. */
  default long lag(String member) {
    return 0;
  }

  /** On the node that was asked for {@link SyncNode#transfer}; if this fails, leadership stays. */
  default CompletionStage<Void> beforeTransfer(String heir) {
    return CompletableFuture.completedFuture(null);
  }

  /** The heir leads; the transfer is done when this is. */
  default CompletionStage<Void> afterTransfer(String heir) {
    return CompletableFuture.completedFuture(null);
  }
}
