package io.ssyncd.log.internal;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/** Lets a state machine delay the moment at which its own snapshot replaces the previous one. */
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
}
