package io.ssyncd.directories.merge;

import io.ssyncd.directories.merge.SimulatedMember.Row;
import io.ssyncd.session.Bytes;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Records one simulated history and checks the guarantees. It tracks causality with explicit sets
 * of changes, and derives no expectation from a version's origin or vectors.
 */
final class SimulationOracle {
  enum Guarantee {
    TERMINATION,
    CONVERGENCE,
    NO_LOSS,
    NO_RETURN,
    NO_FALSE_CONFLICT,
    EDIT_WINS,
    HARMLESS_JOIN,
    HARMLESS_RESTORE,
    OPERATOR_DECIDES,
    JOIN_CONFLICTS_KEPT,
    SWEEP,
    SERIALIZATION
  }

  /** What happened to a path in a member's tree since its last publication. */
  enum Action {
    EDIT,
    ATTRIBUTES,
    DELETION,
    /** The entry was in the tree before the member joined. */
    COPY,
    /** A change with no promised rank: a user's during the first copy, or the daemon's own. */
    OTHER
  }

  static final class Violation extends AssertionError {
    private static final long serialVersionUID = 1;
    final Guarantee guarantee;

    Violation(Guarantee guarantee, String message) {
      super(guarantee + " is violated in " + message);
      this.guarantee = guarantee;
    }
  }

  /** The data of a file or link at a path. */
  record Data(String path, Bytes data) {}

  private record Stamp(Data data, long modifiedNanos) {}

  /**
   * @param past the earlier changes of the path that had reached the author
   */
  private record Change(int number, Action action, Content content, BitSet past) {}

  static final long SHORT_LIFE_MS = 600_000;

  long nowMs = 1;

  /** Whether rows may come from converted indexes. Those cannot tell attributes from edits. */
  boolean converted;

  private final long seed;
  private final Map<String, Long> counts;
  private final List<Supplier<String>> events = new ArrayList<>();
  private final List<Change> changes = new ArrayList<>();

  /** The writes that no user has changed or deleted since. */
  private final Set<Data> lastWrites = new LinkedHashSet<>();

  private final Set<Data> copied = new HashSet<>();
  private final Set<Data> removed = new HashSet<>();
  private final Set<Stamp> deleted = new HashSet<>();
  private final Map<String, Long> lastCreated = new HashMap<>();
  private final Set<String> shortLived = new HashSet<>();
  private final Set<String> swept = new HashSet<>();

  SimulationOracle(long seed, Map<String, Long> counts) {
    this.seed = seed;
    this.counts = counts;
  }

  void event(String member, String action, Object detail) {
    counts.merge(action, 1L, Long::sum);
    events.add(() -> member + " " + action + " " + detail);
  }

  void stored(String member, String path, Version version) {
    checkRoundTrip(version);
    events.add(() -> "    " + member + " stores " + path + ": " + describe(version));
  }

  void userWrote(String path, Content content) {
    lastWrites.add(new Data(path, content.data()));
  }

  void userCreated(String path) {
    lastCreated.put(path, nowMs);
  }

  /** A member joins with this entry. */
  void userCopied(String path, Content content) {
    if (!content.isDirectory()) {
      userWrote(path, content);
    }
  }

  void userRemoved(String path, Content content) {
    Data data = new Data(path, content.data());
    lastWrites.remove(data);
    removed.add(data);
    if (lastCreated.containsKey(path) && nowMs - lastCreated.get(path) <= SHORT_LIFE_MS) {
      shortLived.add(path);
    }
  }

  void swept(String member, String path) {
    event(member, "sweeps", path);
    swept.add(path);
    if (!shortLived.contains(path)) {
      throw violation(Guarantee.SWEEP, path + " was never short-lived");
    }
  }

  boolean wasSwept(String path) {
    return swept.contains(path);
  }

  boolean wasRemoved(String path, Content content) {
    return removed.contains(new Data(path, content.data()));
  }

  /** Returns whether a file with this data and modification time was deleted. */
  boolean wasDeleted(String path, Content content) {
    return deleted.contains(new Stamp(new Data(path, content.data()), content.modifiedNanos()));
  }

  /** Numbers a change, and returns {@code past} with that number. Null stands for no entry. */
  BitSet published(String path, Action action, Content before, Content after, BitSet past) {
    if (action == Action.COPY || (action == Action.OTHER && after != null)) {
      copied.add(new Data(path, after.data()));
    } else if (before != null && after == null) {

      deleted.add(new Stamp(new Data(path, before.data()), before.modifiedNanos()));
    }
    BitSet next = (BitSet) past.clone();
    next.set(changes.size());
    changes.add(new Change(changes.size(), action, after, past));
    return next;
  }

  void checkParent(Row row, Row parent) {
    if (parent == null || !parent.version().isLiveDirectory()) {
      throw violation(Guarantee.CONVERGENCE, row.path() + " is offered without its directory");
    }
  }

  private void checkRoundTrip(Version version) {
    try {
      ByteArrayOutputStream out = new ByteArrayOutputStream(128);
      version.writeTo(new DataOutputStream(out));
      ByteArrayInputStream in = new ByteArrayInputStream(out.toByteArray());
      if (!Version.readFrom(new DataInputStream(in)).equals(version) || in.available() > 0) {
        throw violation(Guarantee.SERIALIZATION, version + " changes when it is sent");
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Checks the members after their exchange has ended. */
  void checkSettled(List<SimulatedMember> members) {

    SimulatedMember first = members.get(0);
    Set<Data> surviving = new HashSet<>();
    for (SimulatedMember member : members) {
      checkEqual(member, first);
      checkEqual(first, member);
      surviving.addAll(member.aside);
    }
    first.tree.forEach((path, content) -> surviving.add(new Data(path, content.data())));
    for (Data write : lastWrites) {
      if (!surviving.contains(write) && !looksRestored(write)) {
        throw violation(
            Guarantee.NO_LOSS,
            write.data().text() + " of " + write.path() + " is neither in the tree nor aside");
      }
    }
    for (String path : first.index.keySet()) {
      BitSet all = new BitSet();
      members.forEach(member -> all.or(member.past(path)));
      if (!converted) {
        checkNotReturned(path, first.tree.get(path), all);
        checkEditWon(path, first, all);
      }
    }
  }

  private void checkEqual(SimulatedMember member, SimulatedMember other) {
    for (String path : member.index.keySet()) {
      Version ours = member.version(path);
      Version theirs = other.version(path);
      boolean same =
          theirs == null
              ? wasSwept(path)
              : theirs.dot().equals(ours.dot()) && theirs.seen().equals(ours.seen());
      if (!same || !other.hasIndexed(path, member.tree.get(path))) {
        throw violation(
            Guarantee.CONVERGENCE, path + " differs on " + member.name + " and " + other.name);
      }
    }
    if (!member.tree.keySet().equals(other.tree.keySet())) {
      throw violation(Guarantee.CONVERGENCE, member.name + " has other entries than " + other.name);
    }
  }

  /**
   * A joining member's file may go to the trash if a user has removed the same data at its path.
   */
  private boolean looksRestored(Data write) {
    return copied.contains(write) && removed.contains(write);
  }

  /** Each deletion of a live file's path must have missed a change of the contents. */
  private void checkNotReturned(String path, Content now, BitSet all) {
    if (now == null || now.isDirectory()) {
      return;
    }
    for (int number : all.stream().toArray()) {
      Change deletion = changes.get(number);
      if (deletion.action == Action.DELETION
          && unknownTo(deletion, all).noneMatch(other -> maySurviveDeletion(path, other))) {
        throw violation(Guarantee.NO_RETURN, path + " returned without a concurrent edit");
      }
    }
  }

  private boolean maySurviveDeletion(String path, Change change) {
    return switch (change.action) {
      case EDIT, OTHER -> change.content != null;
      case COPY -> wasSwept(path);
      case ATTRIBUTES, DELETION -> false;
    };
  }

  /**
   * An edit that has only attributes, copies and concurrent deletions against it is in the tree.
   */
  private void checkEditWon(String path, SimulatedMember member, BitSet all) {
    for (int number : all.stream().toArray()) {
      Change edit = changes.get(number);
      if (edit.action == Action.EDIT
          && !member.holds(path, edit.content)
          && unknownTo(edit, all)
              .noneMatch(
                  other ->
                      switch (other.action) {
                        case EDIT, OTHER -> other.number != number;
                        case DELETION -> other.past.get(number);
                        case ATTRIBUTES, COPY -> false;
                      })) {
        throw violation(Guarantee.EDIT_WINS, "the only last edit of " + path + " has lost");
      }
    }
  }

  private Stream<Change> unknownTo(Change change, BitSet all) {
    return all.stream().filter(number -> !change.past.get(number)).mapToObj(changes::get);
  }

  Violation violation(Guarantee guarantee, String problem) {
    String history = events.stream().map(Supplier::get).collect(Collectors.joining("\n"));
    return new Violation(
        guarantee, "-Dssyncd.seed=%d -Dssyncd.rounds=1: %s%n%s".formatted(seed, problem, history));
  }

  private static String describe(Version version) {
    Content content = version.content();
    return "%s %s '%s' at %d, dot %d:%d, history %s, seen %s, edits %s%s"
        .formatted(
            version.origin(),
            content.type(),
            content.data().text(),
            content.modifiedNanos(),
            version.dot().writer(),
            version.dot().counter(),
            version.history(),
            version.seen(),
            version.edits(),
            version.allowsEarlySweep() ? ", temporary" : "");
  }
}
