package io.ssyncd.log.atomix;

import io.ssyncd.log.Outcome;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.log.entry.MalformedEntryException;
import io.ssyncd.table.state.SessionTable;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * Checks the safety guarantees of the replicated log and remembers the first violation. All members
 * report the entries they apply. At each index, every member must apply the same entry with the
 * same outcome and digest, and no member may skip an entry. An acknowledged entry is therefore on
 * every member that has applied its index. Thread-safe.
 */
final class LogOracle {
  private final NavigableMap<Long, Applied> history = new TreeMap<>();
  private final Map<Long, String> leaders = new HashMap<>();
  private final Map<String, String> votes = new HashMap<>();
  private final Set<Batch> batches = new HashSet<>();
  private final Set<UUID> requests = new HashSet<>();
  private long epoch;
  private String ingester = "";
  private long sequence;
  private long acknowledged;
  private int acknowledgements;
  private @Nullable String violation;

  private record Applied(int length, int hash, Outcome outcome, String digest) {}

  private record Batch(String ingester, long epoch, long sequence) {}

  /** One run of a member, from its start until it stops. */
  static final class Incarnation {
    final String member;
    private long last;
    private long statusApplied;
    private long statusCommitted;
    private long term;
    private boolean stopped;

    Incarnation(String member) {
      this.member = member;
    }
  }

  LogOracle() {
    history.put(0L, new Applied(0, 0, Outcome.APPLIED, new SessionTable().digest()));
  }

  /** Returns a description of the first violated invariant, or null if there is none. */
  synchronized @Nullable String firstViolation() {
    return violation;
  }

  synchronized void recordViolation(String what) {
    if (violation == null) {
      violation = what;
    }
  }

  synchronized void onEntryApplied(
      Incarnation incarnation, long index, byte[] bytes, Outcome outcome, String digestAfter) {
    Applied now = new Applied(bytes.length, Arrays.hashCode(bytes), outcome, digestAfter);
    long before = history.lowerKey(index);
    if (before != incarnation.last) {
      recordViolation(
          incarnation.member
              + " applies index "
              + index
              + " after "
              + incarnation.last
              + "; before it comes "
              + before);
    }
    Applied known = history.get(index);
    if (known == null) {
      if (index < history.lastKey()) {
        recordViolation(
            incarnation.member
                + " applies index "
                + index
                + ", which a member that applied "
                + history.lastKey()
                + " has passed over");
      }
      history.put(index, now);
      checkOutcome(index, bytes, outcome);
    } else if (!known.equals(now)) {
      recordViolation(
          incarnation.member + " has " + now + " at index " + index + ", another one had " + known);
    }
    incarnation.last = index;
  }

  /**
   * Checks that the outcome is correct for the entry. Called once per index, when the first member
   * applies it.
   */
  private void checkOutcome(long index, byte[] bytes, Outcome outcome) {
    Entry entry;
    try {
      entry = EntryCodec.decode(bytes);
    } catch (MalformedEntryException e) {
      if (outcome != Outcome.MALFORMED) {
        recordViolation("index " + index + " is no entry, and its outcome is " + outcome);
      }
      return;
    }
    if (entry instanceof Entry.Batch batch) {
      checkOutcome(index, batch, outcome);
    } else if (entry instanceof Entry.Open open) {
      if (checkAppliedOnce(index, open.request(), outcome)) {
        epoch = index;
        ingester = open.ingester();
        sequence = 0;
      }
    } else if (entry instanceof Entry.Command command) {
      checkAppliedOnce(index, command.request(), outcome);
    }
  }

  private void checkOutcome(long index, Entry.Batch batch, Outcome outcome) {
    Batch id = new Batch(batch.ingester(), batch.epoch(), batch.sequence());
    boolean isCurrentEpoch = batch.epoch() == epoch && batch.ingester().equals(ingester);
    if (outcome == Outcome.APPLIED) {
      if (!isCurrentEpoch) {
        recordViolation(id + " took effect at " + index + ", and the epoch is " + epoch);
      } else if (batch.sequence() != sequence + 1) {
        recordViolation(id + " took effect at " + index + " after sequence " + sequence);
      }
      if (!batches.add(id)) {
        recordViolation(id + " took effect a second time, at " + index);
      }
      sequence = batch.sequence();
    } else if (isCurrentEpoch && batch.sequence() == sequence + 1) {
      recordViolation(id + " is the next one and is " + outcome + " at " + index);
    }
  }

  private boolean checkAppliedOnce(long index, UUID request, Outcome outcome) {
    boolean first = requests.add(request);
    if (first != (outcome == Outcome.APPLIED)) {
      recordViolation(
          "request " + request + " is " + outcome + " at " + index + ", first: " + first);
    }
    return first;
  }

  synchronized void onSnapshotLoaded(Incarnation incarnation, long index, String digest) {
    Applied known = history.get(index);
    if (known == null || !known.digest.equals(digest)) {
      recordViolation(
          incarnation.member
              + " has read a snapshot with "
              + digest
              + " at "
              + index
              + ", not "
              + known);
    }
    if (index < incarnation.last) {
      recordViolation(
          incarnation.member
              + " went back from "
              + incarnation.last
              + " to a snapshot at "
              + index);
    }
    incarnation.last = index;
  }

  /**
   * Records that a proposal was acknowledged, and checks that the same entry was applied at that
   * index.
   */
  synchronized void onAcknowledged(String member, long index, byte[] bytes, Outcome outcome) {
    Applied known = history.get(index);
    if (known == null
        || known.length != bytes.length
        || known.hash != Arrays.hashCode(bytes)
        || known.outcome != outcome) {
      recordViolation(
          String.format(
              "%s was told that %d bytes (hash %d) are at index %d, %s; there is %s",
              member, bytes.length, Arrays.hashCode(bytes), index, outcome, known));
    }
    acknowledged = Math.max(acknowledged, index);
    acknowledgements++;
  }

  /** Returns the highest log index that was acknowledged to any proposer. */
  synchronized long lastAcknowledgedIndex() {
    return acknowledged;
  }

  synchronized int acknowledgementCount() {
    return acknowledgements;
  }

  synchronized long lastAppliedIndex(Incarnation incarnation) {
    return incarnation.last;
  }

  synchronized long lastIndex() {
    return history.lastKey();
  }

  /**
   * Checks that a completed read barrier covers {@code known}, the highest index acknowledged
   * before the barrier was requested.
   */
  synchronized void onBarrierCompleted(Incarnation incarnation, long index, long known) {
    if (!incarnation.stopped && (index < known || incarnation.last < index)) {
      recordViolation(
          String.format(
              "a barrier of %s says %d; acknowledged before it was %d, applied there is %d",
              incarnation.member, index, known, incarnation.last));
    }
  }

  synchronized void onBecameLeader(Incarnation incarnation, long term) {
    onLeaderReported(incarnation, incarnation.member, term);
  }

  /**
   * Records which leader a member reports for a term, and checks that each term has only one leader
   * (Raft paper, section 5.2).
   */
  synchronized void onLeaderReported(Incarnation incarnation, String leader, long term) {
    String known = leaders.putIfAbsent(term, leader);
    if (known != null && !known.equals(leader)) {
      recordViolation(
          String.format(
              "%s says that %s leads in term %d, in which %s does",
              incarnation.member, leader, term, known));
    }
  }

  synchronized int leaderTermCount() {
    return leaders.size();
  }

  /**
   * Records a vote read from a member's disk, and checks that the member votes only once per term
   * (Raft paper, section 5.2).
   */
  synchronized void onVote(String member, long term, String candidate) {
    if (candidate.isEmpty()) {
      return;
    }
    String known = votes.putIfAbsent(member + " in term " + term, candidate);
    if (known != null && !known.equals(candidate)) {
      recordViolation(
          member + " votes in term " + term + " for " + candidate + ", before for " + known);
    }
  }

  /** Forgets the votes of a member whose data directory was wiped. */
  synchronized void forgetVotes(String member) {
    votes.keySet().removeIf(vote -> vote.startsWith(member + " "));
  }

  synchronized void onStatus(Incarnation incarnation, long applied, long committed, long term) {
    if (applied < incarnation.statusApplied
        || committed < incarnation.statusCommitted
        || term < incarnation.term) {
      recordViolation(
          String.format(
              "%s shows applied %d, committed %d, term %d after %d, %d, %d",
              incarnation.member,
              applied,
              committed,
              term,
              incarnation.statusApplied,
              incarnation.statusCommitted,
              incarnation.term));
    }
    incarnation.statusApplied = applied;
    incarnation.statusCommitted = committed;
    incarnation.term = term;
  }

  synchronized void onHalted(Incarnation incarnation, String why) {
    if (!incarnation.stopped) {
      recordViolation(incarnation.member + " has halted: " + why);
    }
  }

  synchronized void onMemberStarted(Incarnation incarnation) {
    incarnation.stopped = false;
  }

  /**
   * Stops checking the member's halts and read barriers. Entries that the member still applies are
   * checked as before.
   */
  synchronized void onMemberStopped(Incarnation incarnation) {
    incarnation.stopped = true;
  }
}
