package io.ssyncd.directories.merge;

import io.ssyncd.directories.merge.SimulatedMember.Row;
import io.ssyncd.directories.merge.Version.Origin;
import io.ssyncd.session.Bytes;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * Records one simulated history and checks the guarantees. It tracks causality with explicit sets
 * of changes, and never reads a version vector.
 */
final class SimulationOracle {
  enum Guarantee {
    TERMINATION,
    CONVERGENCE,
    NO_LOSS,
    NO_RETURN,
    NO_FALSE_CONFLICT,
    HARMLESS_REJOIN,
    SERIALIZATION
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
  private record Change(Version version, BitSet past) {}

  private final long seed;
  private final Map<String, Long> counts;
  private final List<Supplier<String>> events = new ArrayList<>();
  private final List<Change> changes = new ArrayList<>();

  /** The writes that no user has changed or deleted since. */
  private final Set<Data> lastWrites = new LinkedHashSet<>();

  private final Set<Stamp> found = new HashSet<>();
  private final Set<Stamp> deleted = new HashSet<>();

  SimulationOracle(long seed, Map<String, Long> counts) {
    this.seed = seed;
    this.counts = counts;
  }

  void event(String member, String action, Object detail) {
    counts.merge(action, 1L, Long::sum);
    events.add(() -> member + " " + action + " " + detail);
  }

  void stored(String member, String path, Version version) {
    events.add(() -> "    " + member + " stores " + path + ": " + describe(version));
  }

  void userWrote(String path, Content content) {
    lastWrites.add(new Data(path, content.data()));
  }

  void userRemoved(String path, Content content) {
    lastWrites.remove(new Data(path, content.data()));
  }

  /** Numbers a new version, and returns {@code past} with that number. */
  BitSet published(String path, Version version, BitSet past) {
    Content content = version.content();
    if (version.origin() != Origin.WRITTEN) {
      Stamp stamp = new Stamp(new Data(path, content.data()), content.modifiedNanos());
      (version.isTombstone() ? deleted : found).add(stamp);
    }
    BitSet next = (BitSet) past.clone();
    next.set(changes.size());
    changes.add(new Change(version, past));
    return next;
  }

  void checkParent(Row row, Row parent) {
    if (parent == null || !parent.version().isLiveDirectory()) {
      throw violation(Guarantee.CONVERGENCE, row.path() + " is offered without its directory");
    }
  }

  void checkRoundTrip(Version version) {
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
    for (SimulatedMember member : members) {
      member.index.values().forEach(this::checkNotReturned);
    }
  }

  private void checkEqual(SimulatedMember member, SimulatedMember other) {
    for (String path : member.index.keySet()) {
      if (!member.version(path).equals(other.version(path))
          || !other.hasIndexed(path, member.tree.get(path))) {
        throw violation(
            Guarantee.CONVERGENCE, path + " differs on " + member.name + " and " + other.name);
      }
    }
    if (!member.tree.keySet().equals(other.tree.keySet())) {
      throw violation(Guarantee.CONVERGENCE, member.name + " has other entries than " + other.name);
    }
  }

  /**
   * A new index cannot tell a backup of a deleted file from a new file with the same path, contents
   * and modification time. Such a file goes to the trash.
   */
  private boolean looksRestored(Data write) {
    return found.stream().anyMatch(stamp -> stamp.data().equals(write) && deleted.contains(stamp));
  }

  /**
   * For each deletion of a live file's path, there must be a write that its author did not know.
   */
  private void checkNotReturned(Row row) {
    if (row.version().isTombstone() || row.version().isLiveDirectory()) {
      return;
    }
    for (int number : row.past().stream().toArray()) {
      Change deletion = changes.get(number);
      if (deletion.version().isTombstone()
          && row.past().stream()
              .filter(other -> !deletion.past().get(other))
              .noneMatch(other -> changes.get(other).version().origin() == Origin.WRITTEN)) {
        throw violation(Guarantee.NO_RETURN, row.path() + " returned without a concurrent edit");
      }
    }
  }

  Violation violation(Guarantee guarantee, String problem) {
    String history = events.stream().map(Supplier::get).collect(Collectors.joining("\n"));
    return new Violation(
        guarantee, "-Dssyncd.seed=%d -Dssyncd.rounds=1: %s%n%s".formatted(seed, problem, history));
  }

  private static String describe(Version version) {
    Content content = version.content();
    return "%s %s '%s' at %d, dot %d:%d, history %s, seen %s"
        .formatted(
            version.origin(),
            content.type(),
            content.data().text(),
            content.modifiedNanos(),
            version.dot().writer(),
            version.dot().counter(),
            version.history(),
            version.seen());
  }
}
