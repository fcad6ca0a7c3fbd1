package io.ssyncd.files.cluster;

import java.time.Duration;

/**
 * The intervals and timeouts of file set replication. Operators cannot configure them; tests
 * shorten them.
 *
 * @param tick how often the leader polls the members while a version is being rolled out
 * @param look how often a file set's thread checks for work that no event signals, such as retries
 * @param statesEvery how often idle members request each other's state
 * @param away how long a member may be silent before rollouts stop waiting for it
 * @param prepareMost how long a version's preparation may make no progress before the version is
 *     dropped
 * @param reloadMost the time after which a service reload counts as failed
 * @param retry the delay before retrying after an I/O or network failure
 * @param retryRefused the delay before retrying a failed check or reload command
 */
record Tuning(
    Duration tick,
    Duration look,
    Duration statesEvery,
    Duration away,
    Duration prepareMost,
    Duration reloadMost,
    Duration retry,
    Duration retryRefused) {

  /** The timings used in production. */
  static final Tuning DEFAULTS =
      new Tuning(
          Duration.ofMillis(50),
          Duration.ofSeconds(1),
          Duration.ofSeconds(5),
          Duration.ofSeconds(10),
          Duration.ofSeconds(60),
          Duration.ofMinutes(2),
          Duration.ofSeconds(1),
          Duration.ofSeconds(60));
}
