package io.ssyncd.sink.haproxy.override;

import io.ssyncd.session.Mutation;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides proposals on the leader. The later of two changes wins, so that a member that was cut off
 * cannot undo what has happened since. Confined to the ingest thread.
 */
final class ProposalArbiter {
  private static final int MAX_RESETS = 65_536;

  /** A deletion that entered the log within this time of a reset's decision is that reset. */
  private static final long COMMIT_DELAY_MS = 1000;

  private static final Logger log = LoggerFactory.getLogger(ProposalArbiter.class);

  private record Reset(long changedMs, long decidedMs) {}

  /** The latest resets. The log shows when they were committed, which can be much later. */
  private final Map<OpaqueKey, Reset> resets = new LinkedHashMap<>();

  private long loggedMs;

  /** Returns the mutation to commit, or null. */
  @Nullable Mutation decide(
      OpaqueRecord encoded,
      @Nullable SessionRecord held,
      TableView state,
      Set<String> balancers,
      long nowMs) {
    try {
      Proposal proposal = Proposal.of(encoded);
      return switch (proposal.type()) {
        case APPLIES, SUPERSEDED -> decideReport(proposal, OverrideRecord.of(held), balancers);
        case RESET, CHANGE, CHANGE_AFTER_RESET -> decideChange(proposal, held, state, nowMs);
      };
    } catch (IllegalArgumentException e) {
      log.warn("Ignoring an unreadable change to {}: {}", encoded.key().scope(), e.getMessage());
      return null;
    }
  }

  private @Nullable Mutation decideChange(
      Proposal proposal, @Nullable SessionRecord held, TableView state, long nowMs) {
    OverrideRecord override = proposal.override();
    OpaqueKey key = proposal.key();
    if (override.changedMs() < (held == null ? findDeletionTime(proposal, state) : held.usedMs())) {
      if (Math.abs(nowMs - loggedMs) >= 1000
          && (held != null || proposal.type() != Proposal.Type.RESET)) {
        loggedMs = nowMs;
        log.info(
            "A run-time change of {} to {} is discarded, because a later one exists.",
            proposal.sender(),
            override.scope());
      }
      return null;
    }
    resets.remove(key);
    if (proposal.type() != Proposal.Type.RESET) {
      return new Mutation.Put(override.toRecord());
    }
    resets.put(key, new Reset(override.changedMs(), nowMs));
    if (resets.size() > MAX_RESETS) {
      resets.remove(resets.keySet().iterator().next());
    }
    return held == null ? null : new Mutation.Delete(key);
  }

  /** Returns when the key last returned to its configured values, or 0 if that is unknown. */
  private long findDeletionTime(Proposal proposal, TableView state) {
    long committedMs = state.droppedAtMs(proposal.key()).orElse(0);
    Reset reset = resets.get(proposal.key());
    if (reset != null) {
      return committedMs <= reset.decidedMs() + COMMIT_DELAY_MS ? reset.changedMs() : committedMs;
    }
    // An earlier leader may have committed the sender's own reset after the sender's next change.
    return proposal.type() == Proposal.Type.CHANGE_AFTER_RESET ? 0 : committedMs;
  }

  /** The record stays while any balancer runs with the old files, or is not heard from. */
  private static @Nullable Mutation decideReport(
      Proposal report, @Nullable OverrideRecord held, Set<String> balancers) {
    OverrideRecord seen = report.override();
    if (held == null
        || !held.member().equals(seen.member())
        || !held.occurrences().equals(seen.occurrences())) {
      return null;
    }
    List<String> superseded =
        new ArrayList<>(OverrideRecord.union(held.supersededOn(), List.of(report.sender())));
    superseded.retainAll(balancers);
    if (report.type() == Proposal.Type.APPLIES) {
      superseded.remove(report.sender());
    } else if (superseded.containsAll(balancers)) {
      return new Mutation.Delete(report.key());
    }
    return new Mutation.Put(
        held.withBalancers(
                OverrideRecord.union(held.alsoReplaces(), seen.alsoReplaces()), superseded)
            .toRecord());
  }
}
