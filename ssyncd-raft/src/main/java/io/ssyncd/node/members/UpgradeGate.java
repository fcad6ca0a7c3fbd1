package io.ssyncd.node.members;

import io.ssyncd.log.EntryCodec;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.base.Proposer;
import io.ssyncd.session.Kind;
import io.ssyncd.table.SessionTable;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Function;

/**
 * Whether entries may have a form that not every release reads: once every member has said that it
 * reads it, or where the log has brought it already. For the rest of that epoch it stays so.
 * Thread-safe.
 */
public final class UpgradeGate implements Proposer.Gate {
  /**
   * Sessions with labels in place of positions. Older members take a label for a position, so no
   * entry names this form at its head; the others are those of {@link EntryCodec}.
   */
  public static final int LABELS = 1;

  /** A member that has not answered for so long since this node began is one that is waited for. */
  public static final Duration PATIENCE = Duration.ofMinutes(5);

  /** So often the members are looked at: who imports asks for each session. */
  private static final Duration EVERY = Duration.ofMillis(200);

  private final Members members;
  private final SessionTable table;
  private final SortedSet<Integer> reads;
  private final long begunNanos = System.nanoTime();
  private final Map<Integer, Look> looks = new HashMap<>();
  private long epoch = -1;

  /** What was seen when the members were last looked at, in this epoch. */
  private record Look(boolean open, long atNanos) {}

  /**
   * @param services codes of the state machines beside the table
   */
  public UpgradeGate(Members members, SessionTable table, Collection<Integer> services) {
    this.members = members;
    this.table = table;
    SortedSet<Integer> forms = new TreeSet<>(services);
    forms.add(LABELS);
    for (Kind kind : Kind.values()) {
      if (!kind.isReadByAll()) {
        forms.add(kind.code());
      }
    }
    this.reads = Collections.unmodifiableSortedSet(forms);
  }

  /** Which forms this member reads, for its {@link Notice}. */
  public SortedSet<Integer> reads() {
    return reads;
  }

  /** Whether records of a kind may be proposed. */
  public boolean isOpen(Kind kind) {
    return kind.isReadByAll() || isOpen(kind.code());
  }

  /** Whether entries may have a form. */
  public synchronized boolean isOpen(int form) {
    long now = table.epoch();
    if (now != epoch) {
      epoch = now;
      looks.clear();
    }
    long at = System.nanoTime();
    Look before = looks.get(form);
    if (before != null && (before.open() || at - before.atNanos() < EVERY.toNanos())) {
      return before.open();
    }
    boolean mayLook = form != LABELS || before == null;
    boolean open = members.notReading(form).isEmpty() || mayLook && isHeld(form);
    looks.put(form, new Look(open, at));
    return open;
  }

  /** Looks through the whole table for a label: once an epoch at most. */
  private boolean isHeld(int form) {
    return form == LABELS
        ? table.counts().keySet().stream()
            .filter(scope -> scope.kind().isProxy())
            .flatMap(scope -> table.records(scope).stream())
            .anyMatch(record -> record.key().isLabelled())
        : table.forms().contains(form);
  }

  /**
   * Lets an entry pass into the log.
   *
   * @throws LogUnavailableException if a member could not read it, and would end
   */
  @Override
  public void admit(byte[] entry) throws LogUnavailableException {
    for (int form : EntryCodec.forms(entry)) {
      if (!isOpen(form)) {
        String why =
            Kind.isCode(form)
                ? Kind.ofCode(form).word()
                    + " records cannot be replicated until every member supports them"
                : "This operation requires every member to run this release. For file sets and"
                    + " datasets, every ssyncd.conf also needs a files or data section";
        throw new LogUnavailableException(
            why + ". Waiting for: " + String.join(", ", members.notReading(form)) + ".");
      }
    }
  }

  /**
   * For which members an operator is to be told that an upgrade waits: those that run an older
   * release, and on a leader that waits for them those that it has not heard. Labels are always
   * waited for, but these sessions are kept meanwhile, so only who is away for long is named;
   * another form once somebody wants to write it, which is not kept until then. State machines
   * beside the table are a matter of each member's configuration, and say so themselves.
   */
  public List<String> awaited(boolean leads, long nowNanos) {
    boolean patient = nowNanos - begunNanos < PATIENCE.toNanos();
    Function<Integer, List<String>> whom =
        form ->
            patient && form == LABELS || !leads || !isWanted(form) || isOpen(form)
                ? members.older(form)
                : members.notReading(form);
    return reads.headSet(EntryCodec.FIRST_SERVICE).stream()
        .map(whom)
        .flatMap(List::stream)
        .distinct()
        .sorted()
        .toList();
  }

  private synchronized boolean isWanted(int form) {
    return form == LABELS || looks.containsKey(form);
  }
}
