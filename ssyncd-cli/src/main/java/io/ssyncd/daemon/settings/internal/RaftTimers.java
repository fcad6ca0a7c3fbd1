package io.ssyncd.daemon.settings.internal;

import io.ssyncd.log.LogConfig;
import java.time.Duration;

/** The values of {@code cluster.timers}, which selects the defaults of both Raft timers. */
enum RaftTimers {
  STANDARD(LogConfig.ELECTION_TIMEOUT, LogConfig.HEARTBEAT),
  SHORT(Duration.ofMillis(150), Duration.ofMillis(30));

  final Duration electionTimeout;
  final Duration heartbeat;

  RaftTimers(Duration electionTimeout, Duration heartbeat) {
    this.electionTimeout = electionTimeout;
    this.heartbeat = heartbeat;
  }
}
