package io.ssyncd.node.peer;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/**
 * Sends a {@link ProposingEndpoint}'s changes to the leader. Thread-safe. Only {@link
 * #loadLastKnownState} blocks.
 */
public interface ProposalChannel {
  /** Bounds the time for which one request occupies the leader. Any list can be encoded. */
  int MAX_RECORDS = 1024;

  /** The limit of the keys and values of one request, excluding its last record. */
  int MAX_BYTES = 64 * 1024;

  /** The limit of the note of {@link #markSynced}. */
  int MAX_NOTE_BYTES = 256;

  /** Returns this member's replica, with timestamps converted to this host's clock. */
  TableView state();

  /**
   * Returns whether this member has applied the committed log once since its start, and knows the
   * cluster time.
   */
  boolean isCaughtUp();

  /**
   * Makes {@link #state} include this member's whole log, if it has had no quorum since its start.
   *
   * @return false if the member is about to catch up, or its log cannot be read yet
   */
  boolean loadLastKnownState() throws InterruptedException;

  /**
   * Returns whether {@link #state} includes everything that this member had stored at its start,
   * because it has caught up or has loaded its own log.
   */
  boolean hasWholeReplica();

  /**
   * Returns whether the cluster has adopted this release's protocol level, according to the last
   * known replica. Once true, it stays true.
   */
  boolean isUpgraded();

  /** Returns whether standby sync is on for this endpoint, and has no configured pause. */
  boolean writesAtOnce();

  boolean isLeader();

  /** Returns this member's name. */
  String member();

  /** Returns all members that are not witnesses, whether or not they are reachable. */
  Set<String> balancers();

  /**
   * Returns the last purge or clear that has run in this endpoint. Read it before taking proposals
   * from a queue that {@link io.ssyncd.node.Endpoint#forget} empties.
   */
  long basis();

  /** Returns whether the key is purged or cleared, but this endpoint has not erased it yet. */
  boolean isBeingErased(SessionKey key);

  /**
   * Returns whether this member knows of a purge or a clear of the key after another member's
   * {@link #basis}. A forgotten purge or clear counts for every key.
   */
  boolean isOvertaken(SessionKey key, long basis);

  /**
   * Passes proposals to the leader's {@link ProposingEndpoint#decide}, in order.
   *
   * @return true once {@link #state} contains the outcome; false or a failure if the caller must
   *     retry, although some proposals may have been committed
   */
  CompletableFuture<Boolean> propose(long basis, List<SessionRecord> proposals);

  /**
   * Saves for the next daemon that the proxy has all records up to an index. Call at most 50 times
   * a second. A failure to save only leaves the previous mark in place.
   *
   * <p>Pass the highest true index, and mark again when the applied index has risen, even if no
   * record has changed. This member's next snapshot waits a few seconds for that mark.
   *
   * @param index at most the applied index of {@link #state}. It is lowered to the last entry that
   *     is known to be committed.
   * @param note at most {@link #MAX_NOTE_BYTES}
   */
  void markSynced(long index, Bytes note);

  /**
   * Returns this endpoint's records at the last mark of an earlier daemon. It needs no quorum. The
   * result is empty without a mark, after {@link #releaseSynced}, if the log is not the one that
   * was marked, or if the stored snapshot has newer records.
   */
  CompletableFuture<Optional<SyncedReplica>> previouslySynced();

  /** Frees the view of {@link #previouslySynced}, which can be as large as the replica. */
  void releaseSynced();
}
