package io.ssyncd.node.base;

import java.time.Duration;

/**
 * Internal timing constants that operators cannot configure and that tests shorten.
 *
 * @param vipPoll how often the host's IP addresses are polled
 * @param settle how long the VIP must stay on this host before leadership follows it; keepalived
 *     2.2.7 can have two masters for up to 30 ms
 * @param transferPause the delay between leadership transfer attempts
 * @param noticeEvery how often member status messages are published and compared
 * @param noticeAge the maximum age of another member's status message; see {@link
 *     io.ssyncd.log.ReplicatedLog#publish}
 * @param sinkRetry the initial backoff after a failed write
 * @param sinkRetryMost the maximum backoff after a failed write
 * @param proposeRetry the initial backoff after an unconfirmed proposal
 * @param proposeRetryMost the maximum backoff after an unconfirmed proposal
 * @param writeMost the time after which a write to a sink is interrupted
 * @param drainMost how long to wait for pending changes to commit before a sink is written
 * @param barrierMost how long an operator's request waits for its read barrier
 * @param commandMost how long an operator's command is retried
 * @param trackEvery how often keepalived's track file is rewritten
 */
public record NodeTuning(
    Duration vipPoll,
    Duration settle,
    Duration transferPause,
    Duration noticeEvery,
    Duration noticeAge,
    Duration sinkRetry,
    Duration sinkRetryMost,
    Duration proposeRetry,
    Duration proposeRetryMost,
    Duration writeMost,
    Duration drainMost,
    Duration barrierMost,
    Duration commandMost,
    Duration trackEvery) {

  /** Returns the values used in production. */
  public static NodeTuning defaults() {
    return new NodeTuning(
        Duration.ofMillis(500),
        Duration.ofMillis(100),
        Duration.ofSeconds(5),
        Duration.ofMillis(250),
        Duration.ofSeconds(1),
        Duration.ofMillis(100),
        Duration.ofSeconds(2),
        Duration.ofMillis(20),
        Duration.ofSeconds(1),
        Duration.ofMinutes(5),
        Duration.ofMillis(500),
        Duration.ofSeconds(3),
        Duration.ofSeconds(8),
        Duration.ofSeconds(1));
  }
}
