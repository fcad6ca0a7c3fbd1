package io.ssyncd.log.internal;

import java.util.concurrent.CompletableFuture;

/** Lets a state machine delay the moment at which its own snapshot replaces the previous one. */
@FunctionalInterface
public interface SnapshotGate {
  SnapshotGate OPEN = () -> CompletableFuture.completedFuture(null);

  /**
   * Called on the applying thread when a snapshot is captured. The log waits a few seconds at most.
   *
   * @return completes once a restart no longer needs any state before the current one
   */
  CompletableFuture<?> whenEarlierStatesAreObsolete();
}
