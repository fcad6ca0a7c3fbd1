package io.ssyncd.system.leases;

import static java.lang.Long.parseLong;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Collects the records of all {@link LeaseWorkload}s, and checks them. All times come from {@link
 * System#nanoTime}, which on Linux is the same clock in all JVMs. Not thread-safe.
 */
final class LeaseHistory {
  enum Invariant {
    /** Tokens are unique, and a grant that follows another in real time has a greater token. */
    TOKENS_INCREASE,
    /** No fenced write is applied after a later grant of its lease. */
    NO_STALE_WRITE,
    /** Every local scan has the sum 0, and the final balances match the applied transfers. */
    SUM_IS_KEPT,
    /** No transaction is applied twice. */
    AT_MOST_ONCE,
    /** A transaction with a known outcome is in the final state if and only if it succeeded. */
    OUTCOMES_ARE_TRUE,
    /** No holder sees {@code isValid()} return true after its successor has got the lease. */
    HOLDERS_DO_NOT_OVERLAP,
    /** All members and their watchers end with the same entries, and no watcher sees a gap. */
    REPLICAS_AGREE,
    /** A counter never goes back in real time, and no two increments have the same result. */
    COUNTER_IS_LINEARIZABLE,
    /** A local read returns only values that a client wrote. */
    VALUES_ARE_INTACT
  }

  enum Outcome {
    APPLIED,
    /** A condition did not hold, or the lease was taken. */
    REFUSED,
    NOT_APPLIED,
    UNKNOWN,
    /** The call has not returned, or its JVM was killed first. */
    UNFINISHED
  }

  /** The first word of a record. {@link #add} reads the fields that follow it. */
  enum Event {
    GRANT,
    NO_GRANT,
    END,
    FENCED_WRITE,
    TRANSFER,
    RESULT,
    SUM,
    COUNT,
    VIOLATION,
    FINAL_ENTRY,
    LEADER,
    REPLY
  }

  record Grant(String member, String lease, long token, long called, long returned) {}

  /**
   * @param lastValid taken before the last call of {@code isValid} that returned true
   * @param seenInvalid taken after the first call that returned false
   */
  private record End(String lease, long token, long lastValid, long seenInvalid) {}

  private record FencedWrite(long id, String lease, long token, long called) {}

  private record Transfer(long id, String from, String to, long amount) {}

  /** The result of a linearizable read of the counter, or of a successful increment. */
  private record Count(
      String member, long value, boolean incremented, long called, long returned) {}

  private static final int EXAMPLES_PER_INVARIANT = 5;

  private final List<Grant> grants = new ArrayList<>();
  private final Map<String, NavigableMap<Long, Grant>> grantsByLease = new HashMap<>();
  private final Map<String, Grant> lastHomeGrants = new HashMap<>();
  private final Map<Long, End> ends = new HashMap<>();
  private final List<FencedWrite> fencedWrites = new ArrayList<>();
  private final List<Transfer> transfers = new ArrayList<>();
  private final List<Count> counts = new ArrayList<>();
  private final Map<Long, Outcome> outcomes = new HashMap<>();
  private final Map<Outcome, Long> failedAcquisitions = new EnumMap<>(Outcome.class);
  private final Map<String, Map<Outcome, Long>> outcomesByMember = new HashMap<>();
  private final Map<String, Map<String, Map<String, Long>>> finalMapsByMember = new TreeMap<>();
  private final Map<String, Long> replies = new HashMap<>();
  private final NavigableMap<Long, String> leadersByTerm = new TreeMap<>();
  private final Map<Invariant, List<String>> violations = new EnumMap<>(Invariant.class);
  private long sums;

  void add(String member, String line) {
    String[] word = line.split(" ");
    switch (Event.valueOf(word[0])) {
      case GRANT ->
          add(
              new Grant(
                  member, word[1], parseLong(word[2]), parseLong(word[3]), parseLong(word[4])));
      case NO_GRANT -> failedAcquisitions.merge(Outcome.valueOf(word[1]), 1L, Long::sum);
      case END -> {
        End end = new End(word[1], parseLong(word[2]), parseLong(word[3]), parseLong(word[4]));
        ends.put(end.token(), end);
      }
      case FENCED_WRITE -> {
        fencedWrites.add(
            new FencedWrite(parseLong(word[1]), word[2], parseLong(word[3]), parseLong(word[4])));
        outcomes.put(parseLong(word[1]), Outcome.UNFINISHED);
      }
      case TRANSFER -> {
        transfers.add(new Transfer(parseLong(word[1]), word[2], word[3], parseLong(word[4])));
        outcomes.put(parseLong(word[1]), Outcome.UNFINISHED);
      }
      case RESULT -> {
        outcomes.put(parseLong(word[1]), Outcome.valueOf(word[2]));
        outcomesByMember
            .computeIfAbsent(member, unused -> new EnumMap<>(Outcome.class))
            .merge(Outcome.valueOf(word[2]), 1L, Long::sum);
      }
      case SUM -> {
        sums++;
        if (parseLong(word[1]) != 0) {
          report(Invariant.SUM_IS_KEPT, "%s read the sum %s", member, word[1]);
        }
      }
      case COUNT ->
          counts.add(
              new Count(
                  member,
                  parseLong(word[1]),
                  Boolean.parseBoolean(word[2]),
                  parseLong(word[3]),
                  parseLong(word[4])));
      case VIOLATION ->
          report(Invariant.valueOf(word[1]), "on %s, %s", member, line.split(" ", 3)[2]);
      case FINAL_ENTRY ->
          finalMapsByMember
              .computeIfAbsent(member, unused -> new HashMap<>())
              .computeIfAbsent(word[1], unused -> new HashMap<>())
              .put(word[2], parseLong(word[3]));
      case LEADER -> leadersByTerm.put(parseLong(word[1]), member);
      case REPLY -> replies.put(member, parseLong(word[1]));
    }
  }

  private void add(Grant grant) {
    grants.add(grant);
    grantsByLease
        .computeIfAbsent(grant.lease(), unused -> new TreeMap<>())
        .put(grant.token(), grant);
    if (grant.lease().equals(LeaseWorkload.homeLease(grant.member()))) {
      lastHomeGrants.put(grant.member(), grant);
    }
  }

  Optional<Long> takeReply(String member) {
    return Optional.ofNullable(replies.remove(member));
  }

  String leader() {
    return leadersByTerm.lastEntry().getValue();
  }

  /** Returns the member's grant of its home lease, unless it has ended or has a successor. */
  Optional<Grant> homeGrant(String member) {
    return Optional.ofNullable(lastHomeGrants.get(member))
        .filter(grant -> !ends.containsKey(grant.token()) && !hasSuccessor(grant));
  }

  /** A lease outlives its holder's JVM, but the member's next JVM does not hold it. */
  void onKilled(String member) {
    lastHomeGrants.remove(member);
  }

  boolean hasSuccessor(Grant grant) {
    return successor(grant.lease(), grant.token()).isPresent();
  }

  private Optional<Grant> successor(String lease, long token) {
    return Optional.ofNullable(grantsByLease.get(lease).higherEntry(token))
        .map(Map.Entry::getValue);
  }

  long transactions(String member, Outcome outcome) {
    return outcomesByMember.getOrDefault(member, Map.of()).getOrDefault(outcome, 0L);
  }

  /** Counts the calls of {@code tryAcquire} and {@code commit}. */
  long operations() {
    return grants.size()
        + failedAcquisitions.values().stream().mapToLong(Long::longValue).sum()
        + outcomes.size();
  }

  /** Returns examples of each violation so far. */
  Map<Invariant, List<String>> check() {
    checkTokens();
    checkCounter();
    for (FencedWrite write : fencedWrites) {
      if (isStale(write) && (outcomes.get(write.id()) == Outcome.APPLIED || isMarked(write.id()))) {
        report(Invariant.NO_STALE_WRITE, "%s was applied after a later grant", write);
      }
    }
    for (End end : ends.values()) {
      successor(end.lease(), end.token())
          .filter(next -> next.returned() < end.lastValid())
          .ifPresent(next -> report(Invariant.HOLDERS_DO_NOT_OVERLAP, "%s overlaps %s", end, next));
    }
    return violations;
  }

  /** Also checks the final entries, which all members must have reported after the last write. */
  Map<Invariant, List<String>> checkWithFinalEntries(int members) {
    if (finalMapsByMember.size() != members) {
      report(Invariant.REPLICAS_AGREE, "only %s have entries", finalMapsByMember.keySet());
    }
    checkFinalEntries();
    return check();
  }

  /** Prepares for another report of the final entries. */
  void forgetFinalEntries() {
    finalMapsByMember.clear();
  }

  private void checkCounter() {
    counts.sort(Comparator.comparingLong(Count::value).thenComparingLong(Count::called));
    Map<Long, Count> increments = new HashMap<>();
    Count lastCalled = null;
    for (Count count : counts) {
      Count twin = count.incremented() ? increments.put(count.value(), count) : null;
      if (twin != null) {
        report(Invariant.COUNTER_IS_LINEARIZABLE, "%s repeats %s", count, twin);
      } else if (lastCalled != null && count.returned() < lastCalled.called()) {
        report(Invariant.COUNTER_IS_LINEARIZABLE, "%s came after %s", lastCalled, count);
      }
      if (lastCalled == null || count.called() > lastCalled.called()) {
        lastCalled = count;
      }
    }
  }

  private void checkTokens() {
    grants.sort(Comparator.comparingLong(Grant::token));
    Grant previous = null;
    Grant lastCalled = null;
    for (Grant grant : grants) {
      if (previous != null && previous.token() == grant.token()) {
        report(Invariant.TOKENS_INCREASE, "%s has the token of %s", grant, previous);
      } else if (lastCalled != null && grant.returned() < lastCalled.called()) {
        report(Invariant.TOKENS_INCREASE, "%s came after %s", lastCalled, grant);
      }
      previous = grant;
      if (lastCalled == null || grant.called() > lastCalled.called()) {
        lastCalled = grant;
      }
    }
  }

  private void checkFinalEntries() {
    if (finalMapsByMember.values().stream().distinct().count() > 1) {
      report(Invariant.REPLICAS_AGREE, "the final entries of the members differ");
    }
    outcomes.forEach(
        (id, outcome) -> {
          if (!isUncertain(outcome) && isMarked(id) != (outcome == Outcome.APPLIED)) {
            report(Invariant.OUTCOMES_ARE_TRUE, "transaction %d wrongly ended as %s", id, outcome);
          }
        });
    Map<String, Long> balances = new HashMap<>();
    for (Transfer transfer : transfers) {
      if (isMarked(transfer.id())) {
        balances.merge(transfer.from(), -transfer.amount(), Long::sum);
        balances.merge(transfer.to(), transfer.amount(), Long::sum);
      }
    }
    balances.values().removeIf(balance -> balance == 0);
    Map<String, Long> actual = finalMap(LeaseWorkload.ACCOUNTS);
    if (!balances.equals(actual)) {
      report(Invariant.SUM_IS_KEPT, "the transfers give %s, but the map has %s", balances, actual);
    }
  }

  /** Returns whether the write was called after another holder had already got the lease. */
  private boolean isStale(FencedWrite write) {
    return grantsByLease.containsKey(write.lease())
        && successor(write.lease(), write.token())
            .filter(next -> next.returned() < write.called())
            .isPresent();
  }

  private static boolean isUncertain(Outcome outcome) {
    return outcome == Outcome.UNKNOWN || outcome == Outcome.UNFINISHED;
  }

  private boolean isMarked(long id) {
    return finalMap(LeaseWorkload.MARKERS).containsKey(Long.toString(id));
  }

  private Map<String, Long> finalMap(String name) {
    return finalMapsByMember.values().stream()
        .findFirst()
        .orElse(Map.of())
        .getOrDefault(name, Map.of());
  }

  private void report(Invariant invariant, String format, Object... arguments) {
    List<String> examples = violations.computeIfAbsent(invariant, unused -> new ArrayList<>());
    if (examples.size() < EXAMPLES_PER_INVARIANT) {
      String example = String.format(format, arguments);
      if (!examples.contains(example)) {
        examples.add(example);
      }
    }
  }

  /** Counts the stale writes under these grants that the cluster evaluated and refused. */
  long refusedStaleWrites(Collection<Grant> holders) {
    Set<Long> tokens = holders.stream().map(Grant::token).collect(Collectors.toSet());
    return fencedWrites.stream()
        .filter(write -> tokens.contains(write.token()) && isStale(write))
        .filter(write -> outcomes.get(write.id()) == Outcome.REFUSED)
        .count();
  }

  /** Returns how many milliseconds before its successor's grant each holder saw its loss. */
  List<Long> warningTimesMs(Collection<Grant> holders) {
    return holders.stream()
        .map(
            grant ->
                successor(grant.lease(), grant.token()).orElseThrow().returned()
                    - ends.get(grant.token()).seenInvalid())
        .map(TimeUnit.NANOSECONDS::toMillis)
        .sorted()
        .toList();
  }

  long uncertainTransactions() {
    return outcomes.values().stream().filter(LeaseHistory::isUncertain).count();
  }

  long sums() {
    return sums;
  }

  @Override
  public String toString() {
    return ("%d operations; %d grants; other acquisitions %s; fenced writes %s; transfers %s;"
            + " %d stale writes refused; %d uncertain transactions, of which %d were applied;"
            + " %d local sums")
        .formatted(
            operations(),
            grants.size(),
            failedAcquisitions,
            countOutcomes(fencedWrites.stream().map(FencedWrite::id)),
            countOutcomes(transfers.stream().map(Transfer::id)),
            refusedStaleWrites(grants),
            uncertainTransactions(),
            outcomes.keySet().stream()
                .filter(id -> isUncertain(outcomes.get(id)) && isMarked(id))
                .count(),
            sums);
  }

  private Map<Outcome, Long> countOutcomes(Stream<Long> ids) {
    return ids.collect(Collectors.groupingBy(outcomes::get, TreeMap::new, Collectors.counting()));
  }
}
