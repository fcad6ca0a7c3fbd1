package io.ssyncd.data.cluster;

import io.ssyncd.data.Generation;
import io.ssyncd.data.GenerationName;
import io.ssyncd.node.Readiness;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether this member's replica of a dataset is recent enough for a failover. The replica
 * may lag by the snapshot interval ({@code data.every}) plus the duration of one transfer.
 *
 * <p>Clock differences between hosts have no effect, because this host's wall clock is never
 * compared with the leader's timestamps. Not thread-safe.
 */
final class ReplicaAgeCheck {
  /**
   * The tolerance that is added to a replica's allowed lag. It covers the time to take a snapshot,
   * and the pauses before, during and after a transfer.
   */
  static final Duration GRACE = Duration.ofSeconds(15);

  private static final int MAX_GAPS = 8;

  private final Duration snapshotInterval;

  /**
   * The intervals between the leader's recent snapshots, as observed by this member, oldest first.
   * A Raft log entry that reports unchanged data also counts as a snapshot.
   */
  private final Deque<Long> gapsNanos = new ArrayDeque<>();

  private String leader = "";

  /**
   * The dataset's newest snapshot according to the Raft log. The value changes once per snapshot
   * interval: if there is no new data, the leader still updates {@link
   * Generation#lastConfirmedCurrentMs}.
   */
  private @Nullable Generation confirmed;

  private long confirmedNanos;

  /**
   * The name of the local replica's newest snapshot, if the leader has a newer snapshot. Null if
   * the replica is up to date or does not exist.
   */
  private @Nullable GenerationName outdated;

  private long behindNanos;
  private long lastPulledBytes;
  private long progressNanos;

  /**
   * Whether the replica lags so far behind the leader that it is not ready for a failover. Only a
   * completed transfer resets this field to false.
   */
  private boolean tooOld;

  ReplicaAgeCheck(Duration snapshotInterval) {
    this.snapshotInterval = snapshotInterval;
  }

  /**
   * Returns the replica's readiness for a failover, judged by its age. Call this several times a
   * second.
   *
   * @param pulledBytes the bytes received so far, which show whether a transfer makes progress
   * @param lastReplicationFailed whether this member's last replication cycle failed
   */
  Readiness evaluateFailoverReadiness(
      DatasetCatalogue catalogue,
      String self,
      long pulledBytes,
      boolean lastReplicationFailed,
      long nowNanos) {
    Generation newest = catalogue.newestGeneration();
    if (!catalogue.liveMember().equals(leader)) {
      leader = catalogue.liveMember();
      gapsNanos.clear();
    } else if (!newest.equals(confirmed)) {
      gapsNanos.addLast(nowNanos - confirmedNanos);
      if (gapsNanos.size() > MAX_GAPS) {
        gapsNanos.removeFirst();
      }
    }
    if (!newest.equals(confirmed) || catalogue.liveMember().equals(self)) {
      confirmed = newest;
      confirmedNanos = nowNanos;
    }
    Generation held = catalogue.newestCompleteGenerationOn(self);
    if (held == null) {
      outdated = null;
      return readinessOfLaggingReplica(
          "the replica must be resynchronised with the live dataset", lastReplicationFailed);
    }
    if (!newest.isAfter(held)) {
      outdated = null;
      return nowNanos - confirmedNanos > expectedSnapshotInterval().plus(GRACE).toNanos()
          ? Readiness.notReady(
              "the replica may be out of date, because "
                  + catalogue.liveMember()
                  + " has stopped taking snapshots")
          : Readiness.READY;
    }
    if (!held.name().equals(outdated)) {
      outdated = held.name();
      behindNanos = nowNanos;
      progressNanos = nowNanos;
      // The lag is the difference between the timestamps of the leader's and the replica's newest
      // snapshots. Ignore it if the replica is only one snapshot behind: after a failover, the two
      // timestamps come from different hosts, whose clocks may differ.
      tooOld =
          newest.name().number() - held.name().number() > 1
              && newest.lastConfirmedCurrentMs() - held.lastConfirmedCurrentMs()
                  > expectedSnapshotInterval().plus(GRACE).toMillis();
    }
    if (pulledBytes != lastPulledBytes) {
      lastPulledBytes = pulledBytes;
      progressNanos = nowNanos;
    }
    boolean stalled = nowNanos - progressNanos > GRACE.toNanos();
    tooOld |= stalled || (lastReplicationFailed && nowNanos - behindNanos > GRACE.toNanos());
    return tooOld
        ? readinessOfLaggingReplica(
            "the replica is older than expected: it lags by more than the snapshot interval"
                + " (data.every) plus one transfer",
            lastReplicationFailed || stalled)
        : Readiness.READY;
  }

  /**
   * Returns the expected time between snapshots. This is the locally configured interval or the
   * leader's observed interval, whichever is longer.
   *
   * <p>The observed interval is the second longest gap between the leader's recent commits. The
   * longest gap is ignored, because an outage may have caused it.
   */
  private Duration expectedSnapshotInterval() {
    long usualNanos =
        gapsNanos.stream().sorted(Comparator.reverseOrder()).skip(1).findFirst().orElse(0L);
    return Duration.ofNanos(Math.max(snapshotInterval.toNanos(), usualNanos));
  }

  private static Readiness readinessOfLaggingReplica(
      String reason, boolean transferFailingOrStalled) {
    return transferFailingOrStalled
        ? Readiness.notReady(reason + ", and the transfer is failing or stalled")
        : Readiness.catchingUp(reason, 0, Duration.ZERO);
  }
}
