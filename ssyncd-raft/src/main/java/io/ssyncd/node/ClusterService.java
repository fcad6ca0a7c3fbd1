package io.ssyncd.node;

import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.StateMachine;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.LongSupplier;

/**
 * An additional replicated state machine, such as the one for file sets. It shares the Raft log and
 * runs on every member, including witnesses. Its state is included in snapshots and digests.
 *
 * <p>Applying an entry must be deterministic. It must also be fast, because one thread applies all
 * entries in log order and blocks readers of the replicated state while it does so. Slow work must
 * run on another thread.
 *
 * <p>The same entry may be committed more than once.
 */
public interface ClusterService extends StateMachine, ReplicatedLog.Questions {
  /**
   * Returns the code that identifies this service in log entries and messages, from {@link
   * io.ssyncd.log.entry.EntryCodec#FIRST_SERVICE} to 255. A code must never change or be reused.
   */
  int code();

  /** Called when the node starts, before the first entry is applied. Must not block. */
  void start(ClusterLink link);

  /**
   * Returns a new, empty state machine that applies this service's entries without any effect on
   * the host. A backup without a quorum uses it to include the entries that this member does not
   * know to be committed. By default, such a backup omits them.
   *
   * @param epoch supplies {@link io.ssyncd.table.TableView#epoch} as of the entry being applied
   */
  default Optional<StateMachine> createDetachedReplica(LongSupplier epoch) {
    return Optional.empty();
  }

  /**
   * Called when this member has become the leader and has applied all earlier log entries. Work
   * that this method starts runs in parallel with the writing of the replicated records to the
   * local proxy and kernel.
   *
   * <p>The member raises its VRRP priority to take the VIP only after the returned stage has
   * completed, or the configured promotion deadline has passed.
   *
   * @param epoch the log index of this member's first entry as leader
   * @param fence a check that fails once this member has lost the leadership that began at {@code
   *     epoch}
   */
  CompletionStage<Void> promoted(long epoch, WriteOrder.Fence fence);

  /**
   * Returns short names of the resources, such as datasets, that this member could not serve if it
   * became the leader. All members must use the same name for a resource. If the list is not empty,
   * other members are preferred as leader. Must not block.
   */
  default List<String> lacks() {
    return List.of();
  }

  /**
   * Reports whether this member could take over each resource of the service, such as {@code
   * dataset www}. A resource has the same name on all members. The default implementation reports
   * each resource that {@link #lacks} returns as unavailable.
   *
   * <p>The node's thread calls this method two to eight times a second, so it must not block.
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

  /**
   * Returns how far the named member's copy of this service's data lags behind. When a leadership
   * transfer chooses among otherwise equal members, the member with the lowest lag is preferred.
   * Must not block.
   */
  default long lag(String member) {
    return 0;
  }

  /**
   * Called before leadership is transferred to {@code successor}, on the member where {@link
   * SyncNode#transfer} was called. If the returned stage fails, the transfer is cancelled.
   */
  default CompletionStage<Void> beforeTransfer(String successor) {
    return CompletableFuture.completedFuture(null);
  }

  /**
   * Called once the successor has become the leader. The leadership transfer completes when the
   * returned stage does.
   */
  default CompletionStage<Void> afterTransfer(String successor) {
    return CompletableFuture.completedFuture(null);
  }
}
