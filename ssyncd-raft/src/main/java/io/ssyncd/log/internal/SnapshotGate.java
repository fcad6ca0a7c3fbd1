package io.ssyncd.log.internal;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/** Lets a state machine prepare for the moment at which a snapshot replaces the earlier states. */
@FunctionalInterface
public interface SnapshotGate {
  /** How long a written snapshot waits for the gate. */
  Duration MAX_DELAY = Duration.ofSeconds(10);

  SnapshotGate OPEN = () -> CompletableFuture.completedFuture(null);

  /**
   * Called on the applying thread when a snapshot is captured.
   *
   * @return completes once a restart no longer needs any state before the current one
   */
  CompletableFuture<?> whenEarlierStatesAreObsolete();

  /**
   * Called before this member's or the leader's snapshot is adopted, while the earlier states can
   * still be replayed. It may block, because it runs on the thread that has written the snapshot.
   */
  default void beforeAdopting(long snapshotIndex) {}
}
