package io.ssyncd.node.policy;

import static io.ssyncd.node.policy.SimulatedMember.NEVER;

import io.ssyncd.node.vip.TrackFile;

/**
 * Models {@code ssyncd-alive guard} on one host, from its boot. GuardTest tests the script itself.
 */
final class SimulatedGuard {
  static final long HEARTBEAT_LIMIT = 1_750;
  static final long GRACE_PERIOD = 12_000;
  private static final long RECOVERY_TIME = 30_000;

  private final SimulatedCluster cluster;
  private final SimulatedMember host;
  private long nextRun;
  private long silentSince = NEVER;
  private long downSince = NEVER;
  private long downUntil = -NEVER;

  /** The time at which the heartbeat expires. */
  long heartbeatExpiry = -NEVER;

  /** The end of the request to the VIP, while one goes unanswered. */
  private long requestEnd = NEVER;

  SimulatedGuard(SimulatedCluster cluster, SimulatedMember host) {
    this.cluster = cluster;
    this.host = host;
  }

  void step() {
    long now = cluster.now;
    if (now >= requestEnd) {
      requestEnd = NEVER;
      writeValue(now);
    }
    if (now < nextRun) {
      return;
    }
    if (heartbeatExpiry > now && heartbeatExpiry - now <= 900) {
      nextRun = heartbeatExpiry;
      return;
    }
    nextRun = now + (nextRun == 0 ? 750 + cluster.delay(250) : 1_000);
    if (now - downUntil > RECOVERY_TIME) {
      silentSince = NEVER;
      downSince = NEVER;
    }
    if (!cluster.keepalived.holdsVip(host) && (now >= heartbeatExpiry || downSince != NEVER)) {
      silentSince = cluster.keepalived.vipRespondsTo(host) ? NEVER : Math.min(silentSince, now);
      if (cluster.keepalived.holders().isEmpty() && !host.maintenance) {
        requestEnd = now + 700;
        return;
      }
    }
    writeValue(now);
  }

  private void writeValue(long now) {
    boolean ownsFile = !host.settings.vipFollowsLeader();
    boolean holder =
        cluster.keepalived.holdsVip(host) && (now >= heartbeatExpiry || downSince != NEVER);
    silentSince = holder ? -NEVER : silentSince;
    if (host.maintenance) {
      write(TrackFile.FORCE_FAULT);
    } else if (now >= heartbeatExpiry) {
      downSince = Math.min(downSince, now);
      downUntil = now;
      if (!holder) {
        write(now - silentSince >= GRACE_PERIOD ? TrackFile.LAST_RESORT : TrackFile.FORCE_FAULT);
      } else if (host.track == TrackFile.LAST_RESORT || (ownsFile && now - downSince < 3_000)) {
        write(TrackFile.BEHIND);
      } else {
        write(TrackFile.HOLDER_WITHOUT_DAEMON);
      }
    } else if (ownsFile) {
      write(
          holder && host.track == TrackFile.HOLDER_WITHOUT_DAEMON
              ? TrackFile.HOLDER_WITHOUT_DAEMON
              : TrackFile.NOT_READY);
    }
  }

  private void write(int value) {
    if (host.track != value) {
      cluster.trace(host.name, "guard, track " + value);
    }
    host.track = value;
    host.trackAfterExit = value;
  }
}
