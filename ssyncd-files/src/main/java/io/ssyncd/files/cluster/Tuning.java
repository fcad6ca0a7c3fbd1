package io.ssyncd.files.cluster;

import java.time.Duration;

/**
 * What is not configured, for tests to shorten.
 *
 * @param tick how often the leader decides, and asks, while a version is on its way
 * @param look how often a thread looks for what nobody tells it, such as what is to be tried again
 * @param statesEvery how often members ask each other when nothing happens
 * @param away a member that was silent for so long is not waited for
 * @param prepareMost a version is dropped that is not ready everywhere, and has not got on for so
 *     long
 * @param reloadMost a reload that takes longer has failed
 * @param retry before something is tried again that is out of reach
 * @param retryRefused before a check or a reload runs again that failed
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

  /** For production. */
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
