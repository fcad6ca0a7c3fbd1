package io.ssyncd.node.policy;

import static io.ssyncd.node.policy.SimulatedMember.NEVER;

import io.ssyncd.node.vip.TrackFile;

/**
 * Models {@code ssyncd-alive guard} on one host, from its boot. GuardTest tests the script itself.
 */
final class SimulatedGuard {
  static final long HEARTBEAT_LIMIT = 1_750;
  static final long GRACE_PERIOD = 12_000;
  static final long BOOT_GRACE_PERIOD = 30_000;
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
    boolean afterBoot = nextRun == 0;
    nextRun = now + (afterBoot ? 750 + cluster.delay(250) : 1_000);
    if (now - downUntil > RECOVERY_TIME) {
      silentSince = NEVER;
      downSince = NEVER;
    }
    if (afterBoot && now >= heartbeatExpiry) {
      silentSince = now + BOOT_GRACE_PERIOD - GRACE_PERIOD;
    } else if (!cluster.keepalived.holdsVip(host)
        && (now >= heartbeatExpiry || downSince != NEVER)) {
      silentSince =
          cluster.keepalived.vipRespondsTo(host) ? NEVER : silentSince == NEVER ? now : silentSince;
      if (cluster.keepalived.holders().isEmpty() && !host.maintenance) {
        requestEnd = now + 700;
        return;
      }
    }
    writeValue(now);
  }

  private void writeValue(long now) {
    boolean ownsFile = !host.settings.vipFollowsLeader();
    int holderValue = ownsFile ? 36 : TrackFile.HOLDER_WITHOUT_DAEMON;
    boolean holder =
        cluster.keepalived.holdsVip(host) && (now >= heartbeatExpiry || downSince != NEVER);
    silentSince = holder ? -NEVER : silentSince;
    if (host.maintenance) {
      write(TrackFile.FORCE_FAULT);
    } else if (now >= heartbeatExpiry) {
      downSince = now - downUntil < 2_500 ? downSince : now;
      downUntil = now;
      if (!holder) {
        write(now - silentSince >= GRACE_PERIOD ? TrackFile.LAST_RESORT : TrackFile.FORCE_FAULT);
      } else if (host.track == TrackFile.LAST_RESORT) {
        write(TrackFile.BEHIND);
      } else if (ownsFile && host.track != holderValue && now - downSince < 2_500) {
        write(
            now - downSince < 900 && host.daemon == null ? TrackFile.NOT_READY : TrackFile.BEHIND);
      } else {
        write(holderValue);
      }
    } else if (ownsFile) {
      write(holder && host.track == holderValue ? holderValue : TrackFile.NOT_READY);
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
