package io.ssyncd.haproxy.override;

import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides proposals on the leader. Commands apply in the order of their arrival. A repeated
 * command, or a change of release 1.3.0, can arrive late, so there the later change wins. Confined
 * to the ingest thread.
 */
final class ProposalArbiter {
  private static final Logger log = LoggerFactory.getLogger(ProposalArbiter.class);

  private long loggedMs;

  /** Returns the mutation to commit, or null. */
  @Nullable Mutation decide(
      OpaqueRecord encoded,
      @Nullable SessionRecord held,
      TableView state,
      Supplier<Set<String>> balancers,
      long nowMs) {
    try {
      Proposal proposal = Proposal.of(encoded);
      return switch (proposal.type()) {
        case APPLIES, SUPERSEDED ->
            decideReport(proposal, OverrideRecord.of(held), balancers.get());
        case COMMAND -> decideCommand(proposal.override(), OverrideRecord.of(held));
        case VOID ->
            isSameChange(OverrideRecord.of(held), proposal.override())
                    && isVoid(proposal.override(), state)
                ? new Mutation.Delete(proposal.key())
                : null;
        case CHANGE, DELETE -> decideChange(proposal, held, state, nowMs);
      };
    } catch (IllegalArgumentException e) {
      log.warn("Ignoring an unreadable change to {}: {}", encoded.key().scope(), e.getMessage());
      return null;
    }
  }

  private static @Nullable Mutation decideCommand(
      OverrideRecord command, @Nullable OverrideRecord held) {
    return isSameChange(held, command) ? null : new Mutation.Put(command.toRecord());
  }

  /** The sender's replica may have been behind, so only the leader's can prove this. */
  private static boolean isVoid(OverrideRecord override, TableView state) {
    String parentKey =
        override.scope().kind() == Kind.HAPROXY_MAP
            ? MapVersions.HEAD
            : ServerSetting.keyOf(ServerSetting.serverOf(override.key()), ServerSetting.DEFINITION);
    OverrideRecord parent =
        OverrideRecord.of(state.get(OverrideRecord.recordKey(override.scope(), parentKey)));
    return MapVersions.isPart(override.key())
        ? !isSameChange(parent, override)
        : override.isVoidedBy(parent);
  }

  private static boolean isSameChange(@Nullable OverrideRecord held, OverrideRecord seen) {
    return held != null && held.changeId() == seen.changeId();
  }

  private @Nullable Mutation decideChange(
      Proposal proposal, @Nullable SessionRecord held, TableView state, long nowMs) {
    OverrideRecord override = proposal.override();
    long lastChangeMs = held == null ? state.droppedAtMs(proposal.key()).orElse(0) : held.usedMs();
    if (override.changedMs() < lastChangeMs) {
      if (Math.abs(nowMs - loggedMs) >= 1000) {
        loggedMs = nowMs;
        log.info(
            "A run-time change of {} to {} is discarded, because a later one exists.",
            proposal.sender(),
            override.scope());
      }
      return null;
    }
    return proposal.type() == Proposal.Type.CHANGE
        ? new Mutation.Put(override.toRecord())
        : new Mutation.Delete(proposal.key());
  }

  /** The record stays while any balancer runs with the old files, or is not heard from. */
  private static @Nullable Mutation decideReport(
      Proposal report, @Nullable OverrideRecord held, Set<String> balancers) {
    OverrideRecord seen = report.override();
    if (held == null || !isSameChange(held, seen)) {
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
