package io.ssyncd.node.base;

import java.time.Duration;

/**
 * Internal timings and limits that operators cannot configure and that tests reduce.
 *
 * @param vipPollInterval how often the host's IP addresses are polled
 * @param vipSettleTime how long the VIP must stay on this host before leadership follows it;
 *     keepalived 2.2.7 can have two masters for up to 30 ms
 * @param transferPause the delay between leadership transfer attempts
 * @param memberStatusInterval how often member status messages are published and compared
 * @param memberStatusMaxAge the maximum age of another member's status message; see {@link
 *     io.ssyncd.log.ReplicatedLog#publish}
 * @param sinkRetry the initial backoff after a failed write
 * @param sinkRetryMax the maximum backoff after a failed write
 * @param proposeRetry the initial backoff after an unconfirmed proposal
 * @param proposeRetryMax the maximum backoff after an unconfirmed proposal
 * @param writeTimeout the time after which a write to a sink is interrupted
 * @param drainTimeout how long to wait for pending changes to commit before a sink is written
 * @param barrierTimeout how long an operator's request waits for its read barrier
 * @param commandTimeout how long an operator's command is retried
 * @param trackFileInterval how often keepalived's track file is rewritten
 * @param probeInterval how often each balancer is probed
 * @param minStallTime how long the node thread must hang before a leader hands over; a pause of one
 *     second must not move the VIP
 * @param maxRecordBytes the limit on the total size of all replicated records
 */
public record NodeTuning(
    Duration vipPollInterval,
    Duration vipSettleTime,
    Duration transferPause,
    Duration memberStatusInterval,
    Duration memberStatusMaxAge,
    Duration sinkRetry,
    Duration sinkRetryMax,
    Duration proposeRetry,
    Duration proposeRetryMax,
    Duration writeTimeout,
    Duration drainTimeout,
    Duration barrierTimeout,
    Duration commandTimeout,
    Duration trackFileInterval,
    Duration probeInterval,
    Duration minStallTime,
    long maxRecordBytes) {

  /**
   * A Raft snapshot holds at most 1 GiB. This limit leaves 64 MiB of it for metadata and for other
   * state machines, such as that of the file sets.
   */
  public static final long MAX_RECORD_BYTES = 960L * 1024 * 1024;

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
        Duration.ofSeconds(1),
        Duration.ofSeconds(2),
        Duration.ofMillis(1500),
        MAX_RECORD_BYTES);
  }
}
