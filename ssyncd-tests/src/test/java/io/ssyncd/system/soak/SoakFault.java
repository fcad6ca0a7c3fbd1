package io.ssyncd.system.soak;

/** The faults that the soak test injects into the cluster. */
enum SoakFault {
  /** Kills the leader's daemon with SIGKILL and restarts it. */
  KILL_LEADER,
  /** Kills a follower's daemon with SIGKILL and restarts it. */
  KILL_FOLLOWER,
  /** Suspends any member's daemon with SIGSTOP for a few seconds. */
  SUSPEND,
  /** Stops a daemon with SIGTERM and restarts it. */
  RESTART,
  /** Transfers leadership by running {@code switch master} on a follower. */
  TRANSFER,
  /** Kills a follower's Pound and restarts it without sessions. */
  RESTART_POUND
}
