package io.ssyncd.log;

import io.ssyncd.log.internal.InitialState;
import io.ssyncd.log.internal.LogCursor;
import io.ssyncd.log.internal.LogFigures;
import io.ssyncd.log.internal.LogMember;
import io.ssyncd.log.internal.SnapshotCheck;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * A consensus log that drives a {@link StateMachine} on every member. This interface separates the
 * rest of ssyncd from the Raft library. {@code ReplicatedLogContract} tests its contract.
 *
 * <p>Thread-safe. Futures complete on the log's threads, so their callbacks must not block.
 */
public interface ReplicatedLog extends AutoCloseable {
  /**
   * Returns the maximum entry size in bytes. {@link #propose} throws {@link
   * IllegalArgumentException} for a larger entry.
   */
  int maxEntryBytes();

  /**
   * Starts the local member, and returns once its log is open. This needs neither a leader nor any
   * other reachable member.
   *
   * @param machine the state machine, which is restored from the latest snapshot and then applies
   *     the later entries
   * @param listener receives all role and leader changes
   * @throws LogRefusedException if the configuration or the directory prevents the start
   */
  void start(StateMachine machine, LogListener listener) throws LogRefusedException;

  /**
   * Refuses a configuration that has not chosen between authentication and plain text. Also refuses
   * this release's first start on the log's directory while a reachable member runs a release that
   * it cannot work with. {@link #start} does that too, so call this only if other files would
   * change before it. Changes no file, and blocks for at most some seconds.
   *
   * @hidden
   */
  default void checkBeforeStart() throws LogRefusedException {}

  /**
   * Returns whether the member is rejected because its release is too old. Never blocks.
   *
   * @hidden
   */
  default boolean isOutdated(String member) {
    return false;
  }

  /**
   * Returns whether this member has never joined a cluster. May be called before the start.
   *
   * @hidden
   */
  default boolean isEmpty() {
    return true;
  }

  /**
   * Supplies the state with which a new cluster starts. Call this before {@link #start}. It has no
   * effect unless the log is empty, and a member that finds a running cluster joins that instead.
   *
   * @hidden
   */
  default void restoreFrom(InitialState state) {
    throw new UnsupportedOperationException("This log cannot start from a backup.");
  }

  /**
   * Returns the random identity of the cluster's history. It is empty before this member has
   * joined, and until all members run a release that supports identities.
   */
  default Optional<String> identity() {
    return Optional.empty();
  }

  /**
   * Returns the last log index of the backup from which the cluster was formed, or 0.
   *
   * @hidden
   */
  default long restoredIndex() {
    return 0;
  }

  /**
   * Proposes an entry; any member may call this. Entries are committed one at a time in call order.
   *
   * @param entry at most {@link #maxEntryBytes()} bytes, which must not be modified afterwards
   * @return the commit result. Fails with {@link LogUnavailableException} after a timeout, in which
   *     case the entry may still be committed, or with {@link
   *     java.util.concurrent.RejectedExecutionException} if {@link #MAX_WAITING} proposals are
   *     already queued
   */
  CompletableFuture<Committed> propose(byte[] entry);

  /**
   * The maximum number of proposals that may be queued behind the one in flight.
   *
   * @hidden
   */
  int MAX_WAITING = 1024;

  /**
   * Completes once the local state machine has applied every entry that was acknowledged on any
   * member before this call. This allows linearizable reads (Raft paper, section 8).
   *
   * @return the index of the last entry that had to be applied; fails with {@link
   *     LogUnavailableException} if no leader has a quorum
   */
  CompletableFuture<Long> barrier();

  /**
   * Takes a snapshot of the state machine now, and compacts the log up to the snapshot.
   *
   * @return completes after the compaction; fails with {@link LogUnavailableException} if the log
   *     closes first
   */
  CompletableFuture<Void> snapshot();

  /**
   * Deletes the applied entries up to an index from this member's disk, and the older snapshots.
   *
   * @return completes like {@link #snapshot}, or at once if nothing needs to be deleted
   * @hidden
   */
  default CompletableFuture<Void> erase(long index) {
    return snapshot();
  }

  /**
   * Transfers leadership. May be called on any member.
   *
   * @param member the name of the voter that should become the leader
   * @return completes when that member is the leader; fails with {@link LogUnavailableException}
   *     after a timeout
   */
  CompletableFuture<Void> transfer(String member);

  /**
   * Returns whether this member, which has just become the leader, was elected after an election
   * timeout and not through {@link #transfer}. The result is valid only for a few seconds after the
   * election. An implementation that does not track the reason returns false.
   *
   * @hidden
   */
  default boolean wasElectedByFailover() {
    return false;
  }

  /**
   * Chooses whether this member, as a busy leader, sends each commit index to the followers at once
   * instead of with its next entries. That costs one more request per commit and follower, unless
   * the followers can infer the commit. An implementation may ignore the call. Never blocks.
   *
   * @hidden
   */
  default void setAnnounceEveryCommit(boolean enabled) {}

  /**
   * Adds a member, or changes a member's address. May be called on any member. The new member may
   * start before or after this call; it copies the log and votes once it has caught up. Only one
   * membership change can be in progress.
   *
   * @param name 1 to 63 letters, digits, dots, hyphens and underscores
   * @param address the address on which the member listens
   * @return completes when the change is committed. Fails with {@link LogUnavailableException} if
   *     another change is in progress or after a timeout (the change may still be committed), or
   *     with {@link IllegalArgumentException} if the change is invalid
   */
  CompletableFuture<Void> addMember(String name, LogConfig.MemberAddress address);

  /**
   * Removes a member, which need not be running. A leader transfers leadership before it is
   * removed. May be called on any member, including the one to remove. Only one membership change
   * can be in progress.
   *
   * @param force whether to proceed even if no quorum of the remaining members is reachable
   * @return the same as {@link #addMember}; also fails if only witnesses would remain as voters
   */
  CompletableFuture<Void> removeMember(String name, boolean force);

  /**
   * Opens a cursor over the committed entries that have not been compacted yet.
   *
   * @return a cursor that the caller must close
   * @hidden
   */
  LogCursor read();

  /**
   * Applies this member's stored snapshot and log to a separate, empty state machine, on the
   * calling thread. It needs no quorum, so it includes entries that may never be committed. The
   * result must therefore not be used as replicated state. The default implementation applies
   * nothing.
   *
   * @throws IOException if the log is closed, is unreadable, or is compacted during the call
   * @hidden
   */
  default void replayStoredEntries(StateMachine target) throws IOException, InterruptedException {}

  /**
   * Returns a message for operators that explains why this member is outside its cluster, for
   * example because it was removed or not yet added. Returns null if it belongs to the cluster or
   * no peer has responded. Never blocks.
   *
   * @hidden
   */
  @Nullable String outside();

  /**
   * Returns whether a running member that is not a witness refuses this one as a non-member. Never
   * blocks.
   *
   * @hidden
   */
  default boolean isRefusedByBalancer() {
    return false;
  }

  /** Returns the local member's Raft state. Never blocks. */
  LogStatus status();

  /**
   * Returns whether a full disk has paused the log. The member then has no quorum and cannot lead,
   * but its replica and {@link #ask} keep working. The log resumes by itself. Never blocks.
   *
   * @hidden
   */
  default boolean isPaused() {
    return false;
  }

  /** Returns how far local reads can be trusted. Never blocks. */
  default ReplicaState replicaState() {
    LogStatus now = status();
    if (now.quorum()) {
      return ReplicaState.FOLLOWING;
    }
    return now.commitIndex() == 0 ? ReplicaState.INCOMPLETE : ReplicaState.CUT_OFF;
  }

  /**
   * Sets the check that precedes each transfer of a snapshot. Call it before the log starts.
   *
   * @hidden
   */
  default void setSnapshotCheck(SnapshotCheck check) {}

  /**
   * Returns the time since the Raft thread last made progress. The value is close to zero when the
   * thread is healthy, and zero if no such thread runs. Never blocks.
   *
   * @hidden
   */
  default Duration stalled() {
    return Duration.ZERO;
  }

  /**
   * Returns the disk usage statistics of the local Raft log and its latest snapshot. Each call
   * lists the log directory.
   *
   * @hidden
   */
  default LogFigures figures() {
    return LogFigures.NONE;
  }

  /**
   * Returns the longest flush of the local disk in the last 15 s, including a running one. Never
   * blocks.
   *
   * @hidden
   */
  default Duration longestFlush() {
    return Duration.ZERO;
  }

  /**
   * Returns the time that a caller should add to its timeout for a commit or a leadership transfer,
   * because a member's disk is slow. It is zero with healthy disks. Never blocks.
   *
   * @hidden
   */
  default Duration slowDiskAllowance() {
    return Duration.ZERO;
  }

  /**
   * Returns all members, including the local one, sorted by name. Never blocks.
   *
   * @hidden
   */
  List<LogMember> members();

  /**
   * Returns the time since another member last responded, or null if it has not responded since
   * this log started. Never blocks.
   *
   * @hidden
   */
  default @Nullable Duration timeSinceLastContact(String member) {
    return null;
  }

  /**
   * Returns why another member is unreachable, or null if it is reachable or the reason is unknown.
   * Never blocks.
   *
   * @hidden
   */
  default @Nullable String failure(String member) {
    return null;
  }

  /** Returns the problems that currently need an operator's attention. Never blocks. */
  default List<LogWarning> warnings() {
    return List.of();
  }

  /**
   * Returns event counters by name, such as rejected proposals and retried requests. Never blocks.
   *
   * @hidden
   */
  default Map<String, Long> counters() {
    return Map.of();
  }

  /**
   * Publishes this member's status message, of at most {@link #MAX_NOTICE_BYTES}. The message
   * bypasses the Raft log and needs no quorum. Reachable members receive the latest message within
   * about half a second.
   *
   * @param notice the encoded status message
   * @hidden
   */
  void publish(byte[] notice);

  /**
   * The maximum size of a member status message, see {@link #publish}.
   *
   * @hidden
   */
  int MAX_NOTICE_BYTES = 8 * 1024;

  /**
   * Sets which members the leader prefers as its heirs (successors) in an automatic leadership
   * transfer. Such a transfer happens when the leader is closed, is removed or runs out of disk
   * space. Witnesses always rank last.
   *
   * @param ranking compares two members; the greater one is the preferred successor. It runs on the
   *     log's threads and must not block
   * @hidden
   */
  void preferHeirs(Comparator<LogMember> ranking);

  /**
   * Sends a request (an RPC) directly to another member, and returns a future for the response. The
   * request bypasses the Raft log and needs no quorum.
   *
   * @param member the other member's name
   * @param request the request, at most {@link #MAX_TALK_BYTES}
   * @return the response; fails with {@link LogUnavailableException} if the member times out,
   *     rejects the request, or runs a release without this feature
   * @hidden
   */
  CompletableFuture<byte[]> ask(String member, byte[] request);

  /**
   * Sends a one-way message to another member's {@link Questions#receive}. It bypasses the Raft log
   * and needs no quorum. Messages to one member keep their order, but are dropped while that member
   * is unreachable or does not keep up. The default implementation drops them all. Never blocks.
   *
   * @param message at most {@link #MAX_TALK_BYTES}
   * @hidden
   */
  default void send(String member, byte[] message) {}

  /**
   * Registers the handler for requests that other members send with {@link #ask}. Requests are
   * rejected until a handler is registered.
   *
   * @hidden
   */
  void answer(Questions handler);

  /**
   * The maximum size of a request or response of {@link #ask}.
   *
   * @hidden
   */
  int MAX_TALK_BYTES = 256 * 1024;

  /**
   * The handler for "questions", which are the requests (RPCs) that other members send directly
   * with {@link ReplicatedLog#ask}. Called on the log's threads, so it must not block.
   */
  @FunctionalInterface
  interface Questions {
    /**
     * Handles one request from another member.
     *
     * @param from the requesting member's name
     * @param request the request, which the handler may retain
     * @return the response, at most {@link #MAX_TALK_BYTES}; a failure is sent to the requester as
     *     text
     */
    CompletableFuture<byte[]> answer(String from, byte[] request);

    /**
     * Handles a message from {@link ReplicatedLog#send}, on the network thread.
     *
     * @hidden
     */
    default void receive(String from, byte[] message) {}
  }

  /**
   * Stops the local member without removing it from the cluster. A leader first tries to transfer
   * leadership.
   */
  @Override
  void close();
}
