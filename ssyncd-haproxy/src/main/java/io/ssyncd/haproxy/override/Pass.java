package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.node.peer.ProposalChannel;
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
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One visit of an HAProxy process. It turns records into entries of the {@link Ledger}, and
 * collects what the leader must learn. Not thread-safe.
 */
final class Pass {
  final AdminSocket socket;
  final AdminSocket.ProcessInfo process;
  final Ledger ledger;
  final long nowMs;

  /** Whether nothing is known about the process's contents, apart from the ledger. */
  final boolean isFirst;

  /** Whether the process may have overrides that no ledger lists, as after an upgrade. */
  final boolean mayHaveUnlisted;

  /** The reported changes that this balancer has no objection to, by their keys. */
  final Map<OpaqueKey, Long> accepted = new HashMap<>();

  private final ProposalChannel channel;
  private final ProposalSender sender;
  private final Set<String> balancers;

  /** Why this balancer lacks the values of the records that were reported. */
  private final Map<OpaqueKey, String> objections = new HashMap<>();

  /** The last result of {@link #records}, so that a large map is decoded only once. */
  private Map<String, OverrideRecord> lastRead = Map.of();

  Pass(
      AdminSocket socket,
      AdminSocket.ProcessInfo process,
      Ledger ledger,
      ProposalChannel channel,
      ProposalSender sender,
      long nowMs,
      boolean isFirst) {
    this.socket = socket;
    this.process = process;
    this.ledger = ledger;
    this.channel = channel;
    this.sender = sender;
    this.nowMs = nowMs;
    this.isFirst = isFirst;
    this.mayHaveUnlisted = isFirst && !ledger.hasFile();
    this.balancers = channel.balancers();
  }

  TableView replica() {
    return channel.state();
  }

  String self() {
    return channel.member();
  }

  @Nullable OverrideRecord record(Scope scope, String key) {
    return OverrideRecord.of(replica().get(OverrideRecord.recordKey(scope, key)));
  }

  /** Returns the records by their keys, the oldest first. */
  Map<String, OverrideRecord> records(Scope scope) {
    Map<String, OverrideRecord> found = new LinkedHashMap<>();
    replica().records(scope).stream()
        .sorted(Comparator.comparingLong(SessionRecord::usedMs))
        .flatMap(record -> Stream.ofNullable(OverrideRecord.of(record)))
        .forEach(record -> found.put(record.key(), record));
    lastRead = found;
    return found;
  }

  /** Returns the record from which an entry was made, or null if it is gone. */
  @Nullable OverrideRecord recordOf(Applied entry) {
    OverrideRecord record = lastRead.get(entry.key());
    if (record == null
        || record.changeId() != entry.changeId()
        || !record.scope().equals(entry.scope())) {
      record = record(entry.scope(), entry.key());
    }
    return record != null && record.changeId() == entry.changeId() ? record : null;
  }

  /** Returns whether the process needs no further verdict on this change. */
  boolean isJudged(String key, OverrideRecord record) {
    Applied entry = ledger.get(record.scope(), key);
    return entry != null
        && entry.changeId() == record.changeId()
        && entry.status() != Applied.Status.LACKING;
  }

  /**
   * Gives a key the entry that its record calls for.
   *
   * @param values the record's values in the form of {@link Loaded#base}
   */
  void judge(String key, OverrideRecord record, Loaded loaded, List<String> values) {
    Applied current = ledger.get(record.scope(), key);
    boolean wasLacking = current != null && current.changeId() == record.changeId();
    boolean loadedBefore =
        (!wasLacking && nowMs - process.uptime().toMillis() < record.changedMs())
            || (mayHaveUnlisted && loaded.hasValue() && !record.isRedundantWith(loaded));
    Applied last = current != null ? current : ledger.getEarlier(record.scope(), key);
    boolean hadFiles = loadedBefore || (last != null && last.isInForceOver(loaded));
    if (!Verdict.applies(record, loaded, hadFiles, earlier(key, record), self())) {
      end(key, record, loaded);
    } else if (record.isRedundantWith(loaded) && !loadedBefore) {
      // A new process has these values, unless a local command has changed them since.
      end(key, record, loaded);
    } else {
      ledger.put(entryFor(key, record, loaded, values));
    }
  }

  /**
   * Returns whether a daemon has written a record before its data directory was lost, provided that
   * HAProxy has the record's values. They are then no sign of changed files.
   */
  boolean mayHaveWritten(String key, OverrideRecord record) {
    return ledger.wasLost()
        && ledger.get(record.scope(), key) == null
        && !record.supersededOn().contains(self());
  }

  /** Records a change that the local HAProxy has just accepted. */
  void adopt(String key, OverrideRecord record, Loaded loaded, List<String> values) {
    Applied entry = entryFor(key, record, loaded, values);
    ledger.put(entry.with(entry.status(), /* isWritten= */ true));
  }

  private static Applied entryFor(
      String key, OverrideRecord record, Loaded loaded, List<String> values) {
    return Applied.of(
        key,
        record,
        record.isRedundantWith(loaded) ? Applied.Status.ENDED : Applied.Status.IN_FORCE,
        loaded,
        values);
  }

  /** Ends an override on this balancer. */
  void end(String key, OverrideRecord record, Loaded loaded) {
    Applied current = ledger.get(record.scope(), key);
    ledger.put(
        Applied.of(key, record, Applied.Status.ENDED, loaded, loaded.base())
            .with(Applied.Status.ENDED, current == null || !current.hasChangedHaproxy()));
  }

  /** Records that the process has no such server or file. */
  void lack(OverrideRecord record) {
    Applied current = ledger.get(record.scope(), record.key());
    if (current == null || current.changeId() != record.changeId()) {
      Applied.Status status =
          Verdict.hasEnded(record, earlier(record.key(), record), self())
              ? Applied.Status.ENDED
              : Applied.Status.LACKING;
      ledger.put(
          Applied.of(record.key(), record, status, Loaded.of(List.of(), "", ""), List.of())
              .with(status, /* isWritten= */ true));
    }
  }

  private @Nullable Applied earlier(String key, OverrideRecord record) {
    Scope scope = record.scope();
    return Stream.of(
            ledger.get(scope, key),
            ledger.getEarlier(scope, key),
            ledger.getEarlier(scope, record.key()))
        .filter(entry -> entry != null && entry.changeId() == record.changeId())
        .findFirst()
        .orElse(null);
  }

  /** Returns a key without a record to its base. */
  void withdraw(Scope scope, String key) {
    Applied entry = ledger.get(scope, key);
    if (entry != null && !entry.hasChangedHaproxy()) {
      ledger.remove(entry);
    } else if (entry != null && entry.changeId() != Applied.WITHDRAWN) {
      ledger.put(entry.withdrawn());
    }
  }

  /** Tells the leader whether this balancer needs a record. Call after the write. */
  void report(String key, OverrideRecord record) {
    Applied entry = ledger.get(record.scope(), key);
    if (entry == null || !noteOutcome(record, entry)) {
      return;
    }
    boolean listed = record.supersededOn().contains(self());
    if (entry.isInForce() && (listed || !record.replaces(entry.baseHash()))) {
      sender.add(
          new Proposal(Proposal.Type.APPLIES, self(), record.alsoReplacing(entry.baseHash())));
    } else if (!entry.isInForce() && (!listed || record.supersededOn().containsAll(balancers))) {
      // The second case arises when the last balancer with the old files leaves the cluster.
      sender.add(new Proposal(Proposal.Type.SUPERSEDED, self(), record));
    }
  }

  /** Keeps the outcome for {@link #objection}, and returns whether it is final. */
  boolean noteOutcome(OverrideRecord record, Applied entry) {
    String failure = ledger.failures().getOrDefault(entry.scope(), Map.of()).get(entry.key());
    OpaqueKey key = record.recordKey();
    accepted.remove(key);
    if (failure != null) {
      objections.put(key, failure);
    } else if (entry.status() == Applied.Status.LACKING && !record.occurrences().isEmpty()) {
      objections.put(key, "its HAProxy has no such server or file");
    } else if (!entry.isInForce()
        && entry.status() != Applied.Status.LACKING
        && entry.baseHash() != OverrideRecord.hash(record.values())) {
      objections.put(key, "its HAProxy has loaded other files");
    } else {
      objections.remove(key);
      if (entry.written() && !isFirst) {
        accepted.put(key, record.changeId());
      }
    }
    return entry.written();
  }

  /** Notes that a record waits for the write of its parent. */
  void postpone(OverrideRecord record, Applied parent) {
    boolean unused = noteOutcome(record, parent);
  }

  /** Returns why a record that this pass has reported does not apply, or null. */
  @Nullable String objection(OpaqueKey key) {
    return objections.get(key);
  }

  /** Asks the leader to delete a record that a later parent has replaced. */
  void discard(OverrideRecord record) {
    sender.add(new Proposal(Proposal.Type.VOID, self(), record));
  }

  /**
   * Creates the record for a command's result.
   *
   * @param parent the server's definition or the map's version, if it has a record
   */
  OverrideRecord newRecord(
      Change change,
      String key,
      List<Occurrence> occurrences,
      Loaded loaded,
      @Nullable OverrideRecord parent) {
    // A balancer that is down must find that this change replaces its files too.
    OverrideRecord held = record(change.scope, key);
    List<Long> alsoReplaces =
        held == null || held.isVoidedBy(parent) || held.supersededOn().contains(self())
            ? new ArrayList<>()
            : new ArrayList<>(
                OverrideRecord.union(
                    held.alsoReplaces(), List.of(OverrideRecord.hash(held.configured()))));
    alsoReplaces.remove(Long.valueOf(loaded.baseHash()));
    return new OverrideRecord(
        change.scope,
        key,
        self(),
        nowMs,
        occurrences,
        loaded.configured(),
        alsoReplaces,
        Occurrence.areAsConfigured(occurrences, loaded.configured()) ? List.of(self()) : List.of(),
        new OverrideRecord.Sent(
            change.id, change.call.user(), parent == null ? 0 : parent.changeId()));
  }
}
