package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.active.ChangeProposer;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.StickEntryCodec;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.haproxy.table.ChangePublisher;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.table.TableView;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Deletes expired records on the leader, because HAProxy does not report that an entry expired. A
 * record is renewed instead if its last use was too close to the previous one to be replicated.
 * Every active-active member does that for its own HAProxy.
 */
final class StickEntryExpiry {
  /** Bounds the time for which one sweep delays live updates. */
  private static final int MAX_RECORDS_PER_SWEEP = 30_000;

  /** Lets a renewal reach the other active-active balancers before their copies expire. */
  private static final long RENEWAL_LEAD_MS = 2000;

  private StickEntryExpiry() {}

  /** Needs the connection's lock. The cost depends on the number of expired records only. */
  static void sweep(HaproxyConfig config, ChangePublisher publisher, LocalTables tables) {
    TableView state = publisher.state();
    ChangeProposer proposer = tables.proposer;
    if (state == null || !(proposer == null ? publisher.isIngesting() : proposer.isCaughtUp())) {
      return;
    }
    long cutoffMs = config.nowMs() - LocalEntry.TIME_TOLERANCE_MS;
    long horizonMs = proposer == null ? cutoffMs : config.nowMs() + RENEWAL_LEAD_MS;
    boolean deletes = proposer == null || proposer.isLeader();
    AtomicInteger budget = new AtomicInteger(MAX_RECORDS_PER_SWEEP);
    for (Scope scope : state.counts().keySet()) {
      if (scope.kind() != Kind.HAPROXY) {
        continue;
      }
      state.visitExpiryCandidates(
          scope,
          horizonMs,
          template ->
              StickEntryCodec.decodeHeader(template)
                  .map(header -> lifetimeMs(header.layout()))
                  .orElse(Long.MAX_VALUE),
          record -> {
            StickEntry entry = StickEntryCodec.decode(record, tables.layout(scope));
            long lifetimeMs = entry == null ? Long.MAX_VALUE : lifetimeMs(entry.layout());
            if (entry == null || horizonMs - entry.usedMs() < lifetimeMs) {
              return true;
            }
            LocalEntry local = tables.get(entry.key());
            StickEntry alive =
                local == null || local.entry().isExpiredAt(cutoffMs) ? null : local.entry();
            if (proposer == null) {
              if (alive != null) {
                publisher.put(alive);
              } else if (!publisher.delete(entry.key())) {
                return false;
              }
            } else if (alive != null
                && alive.usedMs() > entry.usedMs() + LocalEntry.CLOCK_JITTER_MS) {
              proposer.renew(alive);
            } else if (!deletes || cutoffMs - entry.usedMs() < lifetimeMs) {
              return true;
            } else if (!proposer.expire(entry.key(), entry.usedMs())) {
              return false;
            }
            return budget.decrementAndGet() > 0;
          });
    }
  }

  private static long lifetimeMs(TableLayout layout) {
    return layout.expireMs() == 0 ? Long.MAX_VALUE : layout.expireMs();
  }
}
