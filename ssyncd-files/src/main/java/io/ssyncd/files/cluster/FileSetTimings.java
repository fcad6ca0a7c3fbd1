package io.ssyncd.files.cluster;

import io.ssyncd.log.concurrent.Backoff;
import java.time.Duration;

/**
 * The intervals and timeouts of file set replication. Operators cannot configure them; tests
 * shorten them.
 *
 * @param rolloutPollInterval how often the leader polls the members while a version is being rolled
 *     out
 * @param pollInterval how often a file set's thread checks for work that no event signals, such as
 *     retries
 * @param stateRefreshInterval how often idle members request each other's state
 * @param absenceTimeout how long a member may be silent before rollouts stop waiting for it
 * @param prepareTimeout how long a version's preparation may make no progress before the version is
 *     dropped
 * @param reloadTimeout the time after which a service reload counts as failed
 * @param retryDelay the delay before retrying after an I/O or network failure
 * @param refusedRetryDelay the delay before retrying a failed check or reload command; also the
 *     upper limit of {@link #newRefusalBackoff}
 */
record FileSetTimings(
    Duration rolloutPollInterval,
    Duration pollInterval,
    Duration stateRefreshInterval,
    Duration absenceTimeout,
    Duration prepareTimeout,
    Duration reloadTimeout,
    Duration retryDelay,
    Duration refusedRetryDelay) {

  /** The timings used in production. */
  static final FileSetTimings DEFAULTS =
      new FileSetTimings(
          Duration.ofMillis(50),
          Duration.ofSeconds(1),
          Duration.ofSeconds(5),
          Duration.ofSeconds(10),
          Duration.ofSeconds(60),
          Duration.ofMinutes(2),
          Duration.ofSeconds(1),
          Duration.ofSeconds(60));

  /**
   * Returns the delays between attempts after a refusal whose cause may pass, such as a full disk.
   */
  Backoff newRefusalBackoff() {
    return new Backoff(retryDelay.multipliedBy(2), refusedRetryDelay);
  }
}
