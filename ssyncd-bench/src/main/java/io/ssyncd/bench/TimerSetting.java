package io.ssyncd.bench;

import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.util.Locale;

/**
 * The values of {@code cluster.timers} that the benchmarks compare, in the order of measurement.
 */
enum TimerSetting {
  STANDARD,
  SHORT;

  String configValue() {
    return name().toLowerCase(Locale.ROOT);
  }

  /** Replaces the Raft timers in each member's configuration file, for the daemon's next start. */
  void configure(DaemonCluster cluster) throws IOException {
    for (TestClusterMember member : cluster.members()) {
      String withoutTimers =
          Files.readString(member.configFile())
              .replaceAll("(?m)^ *(election-timeout|heartbeat) = .*\n", "");
      Files.writeString(
          member.configFile(), withoutTimers + "ssyncd.cluster.timers = " + configValue() + "\n");
    }
  }
}
