package io.ssyncd.source.haproxy;

import io.ssyncd.node.HostClock;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.table.TableView;
import java.util.concurrent.atomic.AtomicInteger;

/** Deletes expired records on the leader, because HAProxy does not report that an entry expired. */
final class StickEntryExpiry {
  /** Bounds the time for which one sweep delays live updates. */
  private static final int MAX_RECORDS_PER_SWEEP = 30_000;

  private StickEntryExpiry() {}

  /** Needs the connection's lock. The cost depends on the number of expired records only. */
  static void sweep(HaproxyConfig config, ChangePublisher publisher, LocalTables tables) {
    TableView state = publisher.state();
    if (state == null || !publisher.isIngesting()) {
      return;
    }
    long cutoffMs = config.nowMs() - LocalEntry.TIME_TOLERANCE_MS;
    AtomicInteger budget = new AtomicInteger(MAX_RECORDS_PER_SWEEP);
    for (Scope scope : state.counts().keySet()) {
      if (scope.kind() != Kind.HAPROXY) {
        continue;
      }
      state.visitExpiryCandidates(
          scope,
          cutoffMs,
          template ->
              StickEntryCodec.decodeHeader(template)
                  .map(header -> lifetimeMs(header.layout(), config.clock()))
                  .orElse(Long.MAX_VALUE),
          record -> {
            StickEntry entry = StickEntryCodec.decode(record, tables.layout(scope));
            if (entry == null
                || cutoffMs - entry.usedMs() < lifetimeMs(entry.layout(), config.clock())) {
              return true;
            }
            LocalEntry local = tables.get(entry.key());
            if (local != null && !local.entry().isExpiredAt(cutoffMs)) {
              // The last use was too close to the previous one to be replicated.
              publisher.put(local.entry());
            } else if (!publisher.delete(entry.key())) {
              return false;
            }
            return budget.decrementAndGet() > 0;
          });
    }
  }

  /** Adds recent forward steps of the clock, which make records look older than they are. */
  private static long lifetimeMs(TableLayout layout, HostClock clock) {
    int expireMs = layout.expireMs();
    return expireMs == 0 ? Long.MAX_VALUE : expireMs + clock.sumRecentForwardClockStepsMs(expireMs);
  }
}
