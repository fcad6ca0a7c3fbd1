package io.ssyncd.sink.haproxy.override;

import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Decides which overrides apply on this member, and what it must propose. It holds the local
 * changes until their outcome is in the replica. Has no clock or I/O. Not thread-safe.
 */
final class OverrideLedger {
  private final Kind kind;
  private final String self;

  /** The changes that wait for their commit. They take precedence over the replica. */
  private final Map<OpaqueKey, Proposal> pending = new LinkedHashMap<>();

  /** The changes that cannot be replicated. They last as long as their HAProxy process. */
  private final Map<OpaqueKey, Proposal> localOnly = new HashMap<>();

  /**
   * The outcome for one HAProxy process.
   *
   * @param wanted the overrides that apply
   * @param reports tell the leader where the files of this balancer differ
   * @param superseded the scopes with overrides that do not apply
   */
  record Resolution(
      Map<Scope, Map<String, List<Occurrence>>> wanted,
      List<Proposal> reports,
      SortedSet<Scope> superseded) {}

  OverrideLedger(Kind kind, String self) {
    this.kind = kind;
    this.self = self;
  }

  /**
   * Accepts an operator's change.
   *
   * @param startedMs when the process started, if it has run unobserved; otherwise {@code nowMs}
   */
  void add(RuntimeState.Change change, TableView replica, long nowMs, long startedMs) {
    OpaqueKey key = OverrideRecord.recordKey(change.scope(), change.key());
    OverrideRecord held = OverrideRecord.of(replica.get(key));
    Proposal earlier = pending.get(key);
    if (earlier == null && held != null && !held.member().equals(self) && repeatsEntry(change)) {
      return;
    }
    // A change of unknown age must not displace what other balancers have done meanwhile. Any other
    // change follows everything that this member knows of, whatever the clocks say.
    long changedMs = startedMs;
    if (!change.firstRead() || startedMs == nowMs) {
      changedMs =
          Math.max(
              nowMs, 1 + (held == null ? replica.droppedAtMs(key).orElse(0) : held.changedMs()));
    }
    Proposal.Type type = Proposal.Type.CHANGE;
    if (earlier != null) {
      changedMs = Math.max(changedMs, earlier.override().changedMs() + 1);
      type = earlier.type() == type ? type : Proposal.Type.CHANGE_AFTER_RESET;
    }
    Proposal proposal =
        new Proposal(
            Occurrence.areAsConfigured(change.after(), change.configured())
                ? Proposal.Type.RESET
                : type,
            self,
            new OverrideRecord(
                change.scope(),
                change.key(),
                self,
                changedMs,
                change.after(),
                change.configured(),
                List.of(),
                List.of()));
    localOnly.remove(key);
    if (change.writable()
        && proposal.encode(new Encoder()).toArray().length <= Proposal.MAX_BYTES) {
      pending.put(key, proposal);
    } else if (proposal.type() != Proposal.Type.RESET) {
      localOnly.put(key, proposal);
    } else if (held != null || earlier != null) {
      // A reset needs no values, so it fits even if the file's do not.
      pending.put(
          key,
          new Proposal(
              Proposal.Type.RESET,
              self,
              new OverrideRecord(
                  change.scope(),
                  change.key(),
                  self,
                  changedMs,
                  List.of(),
                  List.of(),
                  List.of(),
                  List.of())));
    }
  }

  /**
   * Operators often send one {@code add} command to every balancer. If ssyncd was faster, the
   * result is a duplicate, which would outlast a {@code del} command on HAProxy 3.
   */
  private static boolean repeatsEntry(RuntimeState.Change change) {
    List<Occurrence> before = change.before();
    List<Occurrence> after = change.after();
    return after.size() == before.size() + 1
        && after.subList(0, before.size()).equals(before)
        && Occurrence.valuesOf(before).contains(after.get(before.size()).value());
  }

  /** Call once the replica contains the proposal's outcome. */
  void onDecided(Proposal proposal) {
    pending.remove(proposal.key(), proposal);
  }

  void onProcessReplaced() {
    localOnly.clear();
  }

  /** Returns the pending changes. Resets come first, because they make room for the others. */
  List<Proposal> pending() {
    return pending.values().stream()
        .sorted(Comparator.comparing(each -> each.type() != Proposal.Type.RESET))
        .toList();
  }

  int pendingCount() {
    return pending.size();
  }

  /** Returns the scopes with changes that cannot be replicated. */
  SortedSet<Scope> localOnlyScopes() {
    return localOnly.keySet().stream()
        .map(OpaqueKey::scope)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  /**
   * Combines the replica with the local changes.
   *
   * @param startedMs when the process loaded its files
   */
  Resolution resolve(TableView replica, RuntimeState state, long startedMs, Set<String> balancers) {
    Resolution result = new Resolution(new HashMap<>(), new ArrayList<>(), new TreeSet<>());
    for (Scope scope : replica.counts().keySet()) {
      for (SessionRecord record :
          scope.kind() == kind ? replica.records(scope) : List.<SessionRecord>of()) {
        OverrideRecord held = OverrideRecord.of(record);
        if (held != null
            && !pending.containsKey(record.key())
            && !localOnly.containsKey(record.key())
            && !state.isTemporarilyAbsent(scope, held.key())) {
          resolveCommitted(held, state.configured(scope, held.key()), startedMs, balancers, result);
        }
      }
    }
    Map<OpaqueKey, Proposal> local = new HashMap<>(pending);
    local.putAll(localOnly);
    for (Proposal change : local.values()) {
      OverrideRecord override = change.override();
      if (change.type() != Proposal.Type.RESET
          && override.configured().equals(state.configured(override.scope(), override.key()))) {
        want(override, result);
      }
    }
    return result;
  }

  /**
   * An override applies until this balancer loads another value. A value that it had already loaded
   * when the change was made elsewhere is no newer than the change, so the override replaces it.
   */
  private void resolveCommitted(
      OverrideRecord held,
      @Nullable List<String> configured,
      long startedMs,
      Set<String> balancers,
      Resolution to) {
    boolean reportedAsSuperseded = held.supersededOn().contains(self);
    boolean loadedBeforeChange = startedMs < held.changedMs() && !held.member().equals(self);
    if (configured != null && (held.replaces(configured) || loadedBeforeChange)) {
      want(held, to);
      if (reportedAsSuperseded || !held.replaces(configured)) {
        to.reports().add(new Proposal(Proposal.Type.APPLIES, self, held.alsoReplacing(configured)));
      }
    } else {
      to.superseded().add(held.scope());
      // The second case arises when the last balancer with the old files leaves the cluster.
      if (!reportedAsSuperseded || held.supersededOn().containsAll(balancers)) {
        to.reports().add(new Proposal(Proposal.Type.SUPERSEDED, self, held));
      }
    }
  }

  private static void want(OverrideRecord override, Resolution to) {
    to.wanted()
        .computeIfAbsent(override.scope(), scope -> new HashMap<>())
        .put(override.key(), override.occurrences());
  }

  void encode(Encoder to) {
    for (Map<OpaqueKey, Proposal> changes : List.of(pending, localOnly)) {
      to.putAll(
          changes.values(),
          each ->
              each.encode(
                  to.putName(each.override().scope().name()).putLong(each.override().changedMs())));
    }
  }

  void decode(Decoder from) {
    for (Map<OpaqueKey, Proposal> changes : List.of(pending, localOnly)) {
      from.getAll(() -> Proposal.decode(new Scope(kind, from.getName()), from.getLong(), from))
          .forEach(each -> changes.put(each.key(), each));
    }
  }
}
