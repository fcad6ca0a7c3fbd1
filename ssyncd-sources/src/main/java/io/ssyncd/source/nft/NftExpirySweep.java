package io.ssyncd.source.nft;

import io.ssyncd.log.concurrent.Pacer;
import io.ssyncd.node.HostClock;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.polled.ProcessorTime;
import io.ssyncd.source.polled.Reporter;
import java.time.Duration;
import java.util.Optional;

/**
 * Deletes expired nftables records from the replicated state if the local kernel has no element for
 * them. One instance belongs to one poller. Not thread-safe.
 *
 * <p>A normal map scan deletes a record only after it has seen the element in the kernel. It misses
 * a record that expired while no member was scanning, or before ssyncd could write it to the
 * kernel.
 */
final class NftExpirySweep {
  /** How long a record is kept after its expiry, to allow for clock differences between members. */
  static final long GRACE_MS = 10_000;

  /** Paces by CPU time. A sweep is expensive only if it finds many expired records. */
  private static final Pacer PACER = new Pacer(200, Duration.ofSeconds(10));

  private final NftMapRegistry registry;
  private final Reporter reporter;
  private final HostClock clock;
  private boolean hasRun;
  private long dueAt;

  NftExpirySweep(NftMapRegistry registry, Reporter reporter, HostClock clock) {
    this.registry = registry;
    this.reporter = reporter;
    this.clock = clock;
  }

  void sweepIfDue(long now) {
    if (hasRun && now - dueAt < 0) {
      return;
    }
    hasRun = true;
    long begin = ProcessorTime.nanos();
    long nowMs = clock.millis() + clock.behindMillis();
    for (Scope scope : reporter.table().counts().keySet()) {
      if (scope.kind() == Kind.NFT) {
        deleteExpiredRecordsOfMap(scope, nowMs);
      }
    }
    dueAt = now + PACER.pauseNanos(ProcessorTime.nanos() - begin);
  }

  private void deleteExpiredRecordsOfMap(Scope scope, long nowMs) {
    NftMapTracker map = registry.get(scope.name());
    if (map != null && !map.hasCompletedScan()) {
      // Keep this map's expired records until its first scan is complete. Only a scan shows whether
      // packets have refreshed their elements in the kernel.
      return;
    }
    reporter
        .table()
        .visitExpiryCandidates(
            scope,
            nowMs - GRACE_MS,
            template -> NftEntry.of(template).map(NftEntry::lifeMs).orElse(Long.MAX_VALUE),
            record -> {
              if (reporter.isDropped() || reporter.isSilent()) {
                return false;
              }
              if (isExpired(record, nowMs) && record.key() instanceof OpaqueKey key) {
                if (map == null) {
                  boolean unused = reporter.delete(key);
                } else {
                  map.deleteRecordIfMissingLocally(key);
                }
              }
              return true;
            });
  }

  /**
   * Returns whether a record has expired. Returns false shortly after a forward clock step, which
   * can make an active client's record look expired.
   */
  private boolean isExpired(SessionRecord record, long nowMs) {
    if (record.usedMs() + GRACE_MS >= nowMs) {
      return false;
    }
    Optional<NftEntry> entry = NftEntry.of(record);
    return entry.isPresent()
        && entry.get().endMs() + GRACE_MS < nowMs
        && !clock.wasSetForwardWithin(entry.get().lifeMs() + GRACE_MS);
  }
}
