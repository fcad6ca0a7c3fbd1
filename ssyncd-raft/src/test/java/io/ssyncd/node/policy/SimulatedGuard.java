package io.ssyncd.node.policy;

import static io.ssyncd.node.policy.SimulatedMember.NEVER;

import io.ssyncd.node.vip.TrackFile;

/**
 * Models {@code ssyncd-alive guard} on one host, from its boot. GuardTest tests the script itself.
 */
final class SimulatedGuard {
  static final long HEARTBEAT_LIMIT = 1_750;
  static final long GRACE_PERIOD = 900;
  private static final long BOOT_TIME = 30_000;
  private static final long FAILURE_LIMIT = 4_000;
  private static final long RECOVERY_TIME = 30_000;

  private final SimulatedCluster cluster;
  private final SimulatedMember host;
  private long nextRun;
  private long silentSince = NEVER;
  private long downSince = NEVER;
  private long downUntil = -NEVER;
  private long booted = -NEVER;
  private long failingSince = NEVER;
  private long lastBid = -NEVER;

  /** Whether the VIP has responded since this host last held it. */
  private boolean hasSeenResponse;

  /** Whether the daemon asks the guard to watch the VIP. */
  boolean watching;

  /** The finding that the daemon reads. */
  boolean vipFails;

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
    boolean works = now < heartbeatExpiry;
    booted = works ? -NEVER : booted;
    vipFails = false;
    if (cluster.keepalived.holdsVip(host)) {
      hasSeenResponse = false;
      failingSince = NEVER;
    } else if (afterBoot && !works) {
      silentSince = now;
      booted = now;
    } else if (works && downSince == NEVER && hasSeenResponse && !watching) {
      failingSince = NEVER;
    } else if (cluster.keepalived.vipRespondsTo(host)) {
      hasSeenResponse = true;
      silentSince = NEVER;
      failingSince = NEVER;
      booted = -NEVER;
    } else {
      silentSince = Math.min(silentSince, now);
      failingSince = hasSeenResponse ? Math.min(failingSince, now) : NEVER;
      vipFails = now - failingSince >= FAILURE_LIMIT && host.servesWeb();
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
    boolean holder = cluster.keepalived.holdsVip(host);
    silentSince = holder && (now >= heartbeatExpiry || downSince != NEVER) ? -NEVER : silentSince;
    if (host.maintenance) {
      write(TrackFile.FORCE_FAULT);
    } else if (now >= heartbeatExpiry) {
      downSince = now - downUntil < 2_500 ? downSince : now;
      downUntil = now;
      int value = holderValue;
      if (!holder) {
        // The script reads its clock at the start of a run.
        long silence = nextRun - 1_000 - silentSince;
        value = silence >= GRACE_PERIOD ? TrackFile.LAST_RESORT : TrackFile.FORCE_FAULT;
      } else if (host.track == TrackFile.LAST_RESORT || now - booted < BOOT_TIME) {
        value = TrackFile.BEHIND;
      } else if (ownsFile && host.track != holderValue && now - downSince < 2_500) {
        value =
            now - downSince < 900 && host.daemon == null ? TrackFile.NOT_READY : TrackFile.BEHIND;
      }
      write(outbid(value, 2_000, now));
    } else if (ownsFile) {
      boolean returned = holder && downSince != NEVER && host.track == holderValue;
      int value = returned ? holderValue : TrackFile.NOT_READY;
      write(holder || watching ? outbid(value, 0, now) : value);
    }
  }

  private int outbid(int value, long delay, long now) {
    int bid = TrackFile.OUTBIDDING + (host.settings.vipFollowsLeader() ? 0 : 24);
    if (cluster.keepalived.holdsVip(host)) {
      return now - lastBid < 4_000 ? bid + 12 : value;
    }
    if (vipFails && now - failingSince >= FAILURE_LIMIT + delay) {
      lastBid = now;
      return bid;
    }
    return value;
  }

  private void write(int value) {
    if (host.track != value) {
      cluster.trace(host.name, "guard, track " + value);
    }
    host.track = value;
    host.trackAfterExit = value;
  }
}
