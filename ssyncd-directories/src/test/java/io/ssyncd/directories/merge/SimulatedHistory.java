package io.ssyncd.directories.merge;

import static io.ssyncd.directories.merge.SimulatedMember.below;

import io.ssyncd.directories.RawPaths;
import io.ssyncd.directories.merge.Content.Type;
import io.ssyncd.directories.merge.SimulatedMember.Row;
import io.ssyncd.directories.merge.SimulationOracle.Data;
import io.ssyncd.directories.merge.SimulationOracle.Guarantee;
import io.ssyncd.directories.merge.Version.Origin;
import io.ssyncd.session.Bytes;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;

/** One random history of edits, faults and exchanges. The seed determines all of it. */
final class SimulatedHistory {
  private static final List<List<String>> PATH_SETS =
      List.of(
          List.of("a"),
          List.of("a", "b"),
          List.of("a", "a/x"),
          List.of("a", "a/x", "a/x/y"),
          List.of("a", "b", "a/x", "a/y", "b/x", "a/x/y"));

  /** An exchange needs few passes. More than this many mean that it never ends. */
  private static final int MAX_PASSES = 60;

  private final SplittableRandom random;
  private final SimulationOracle oracle;
  private final List<SimulatedMember> members = new ArrayList<>();
  private final List<SimulatedMember> writers = new ArrayList<>();
  private final List<NavigableMap<String, Content>> backups = new ArrayList<>();
  private final Set<Long> writerIds = new HashSet<>();
  private final List<String> paths;
  private final boolean equalContents;
  private final int clockSkew;

  /** Whether the writers reach each other only through the receive-only member. */
  private final boolean relayed;

  /** One bit for each member, which says on which side of the partition it is. */
  private int partition;

  private int clock;

  SimulatedHistory(long seed, SimulatedRules rules, Map<String, Long> counts) {
    random = new SplittableRandom(seed);
    oracle = new SimulationOracle(seed, counts);
    paths = pick(PATH_SETS);
    equalContents = random.nextBoolean();
    clockSkew = pick(List.of(0, 3, 100));
    boolean hasRelay = oneIn(3);
    relayed = hasRelay && random.nextBoolean();
    for (int i = 0, size = random.nextInt(2, 6); i < size; i++) {
      boolean receiveOnly = hasRelay && i == size - 1;
      members.add(new SimulatedMember("m" + i, receiveOnly, newWriterId(), rules, oracle));
    }
    members.stream().filter(member -> !member.receiveOnly).forEach(writers::add);
    backups.add(new TreeMap<>());
  }

  void run() {
    if (oneIn(5)) {
      takeTurns();
    } else {
      editConcurrently();
    }
    rejoinSettledCluster();
  }

  /** Each member edits only after it has all earlier changes, so there is no conflict. */
  private void takeTurns() {
    settle();
    for (int turn = 0; turn < 3; turn++) {
      SimulatedMember author = pick(writers);
      for (int step = random.nextInt(30); step >= 0; step--) {
        if (oneIn(3)) {
          edit(author);
        } else {
          communicate();
        }
      }
      Map<String, Content> expected = new TreeMap<>(author.tree);
      settle();
      if (!author.tree.equals(expected) || members.stream().anyMatch(m -> !m.aside.isEmpty())) {
        throw oracle.violation(Guarantee.NO_FALSE_CONFLICT, "the only writer had a conflict");
      }
    }
  }

  private void editConcurrently() {
    // Otherwise, the first edits are files that the members had before their first start.
    if (!oneIn(4)) {
      settle();
    }
    boolean rejoins = random.nextBoolean();
    int stepsPerEdit = pick(List.of(2, 4, 8));
    for (int step = random.nextInt(10, 120); step > 0; step--) {
      if (oneIn(stepsPerEdit)) {
        edit(pick(writers));
      } else if (rejoins && oneIn(25)) {
        rejoin(pick(members));
      } else {
        communicate();
      }
    }
    settle();
  }

  /** A rejoin must leave every entry in place, and must not undo any deletion. */
  private void rejoinSettledCluster() {
    SimulatedMember member = pick(members);
    Map<String, Row> before = new TreeMap<>(member.index);
    rejoin(member);
    NavigableMap<String, Content> found = new TreeMap<>(member.tree);
    for (int step = random.nextInt(40); step > 0; step--) {
      communicate();
    }
    settle();
    for (Row row : before.values()) {
      String path = row.path();
      Version old = row.version();
      Content now = member.tree.get(path);
      if (old.isTombstone() ? now == null : now != null && now.isEquivalentTo(old.content())) {
        continue;
      }
      // Two conflicts are real: an unknown entry needs its directory, and of two entries that were
      // both found in a first scan, neither is known to be older.
      boolean conflict =
          !before.keySet().containsAll(below(found, path).keySet())
              || (old.origin() == Origin.FOUND && found.containsKey(path));
      Data data = new Data(path, old.content().data());
      boolean survives =
          old.isTombstone()
              || member.holds(path, old.content())
              || members.stream().anyMatch(each -> each.aside.contains(data));
      if (!conflict || !survives) {
        throw oracle.violation(Guarantee.HARMLESS_REJOIN, "the rejoin changed " + path);
      }
    }
  }

  private void rejoin(SimulatedMember member) {
    if (member.receiveOnly || random.nextBoolean()) {
      Map<String, Content> backup = member.receiveOnly ? Map.of() : pick(backups);
      oracle.event(member.name, "restores a backup", backup.keySet());
      member.tree.forEach(
          (path, content) -> {
            // Overwriting the tree with a backup is a user's change.
            if (!member.receiveOnly && !content.equals(backup.get(path))) {
              oracle.userRemoved(path, content);
            }
          });
      member.tree.clear();
      member.tree.putAll(backup);
    }
    long writer = newWriterId();
    oracle.event(member.name, "loses its index", "and becomes writer " + writer);
    member.loseIndex(writer);
  }

  private void edit(SimulatedMember member) {
    String path = pick(paths);
    Content old = member.tree.get(path);
    int kind = random.nextInt(10);
    if (old != null && kind < 3) {
      oracle.event(member.name, "deletes", path);
      remove(member, path);
    } else if (old != null && kind == 3 && old.type() != Type.LINK) {
      oracle.event(member.name, "changes the mode of", path);
      member.tree.put(path, content(old.type(), old.data(), old.modifiedNanos(), old.mode() ^ 020));
    } else if (old != null && kind == 4) {
      rename(member, path, pick(paths));
    } else if (kind == 5) {
      oracle.event(member.name, "makes the directory", path);
      makeDirectory(member, path);
    } else {
      Bytes data = Bytes.utf8("v" + (equalContents ? random.nextInt(3) : clock));
      oracle.event(member.name, "writes", path + " " + data.text());
      write(member, path, content(oneIn(10) ? Type.LINK : Type.FILE, data, now(), 0644));
    }
    if (oneIn(4)) {
      backups.add(new TreeMap<>(member.tree));
    }
    if (random.nextBoolean()) {
      member.publish(path);
    }
  }

  private void rename(SimulatedMember member, String from, String to) {
    if ((to + "/").startsWith(from + "/") || from.startsWith(to + "/")) {
      return;
    }
    oracle.event(member.name, "renames", from + " to " + to);
    NavigableMap<String, Content> moving = new TreeMap<>(below(member.tree, from));
    moving.put(from, member.tree.get(from));
    remove(member, from);
    member.moved.addAll(moving.keySet());
    moving.forEach((path, content) -> write(member, to + path.substring(from.length()), content));
  }

  private void write(SimulatedMember member, String path, Content content) {
    makeDirectory(member, RawPaths.parent(path));
    remove(member, path);
    member.tree.put(path, content);
    // A write that restores the indexed contents and attributes is no change.
    if (!content.isDirectory() && !member.hasIndexed(path, content)) {
      oracle.userWrote(path, content);
    }
  }

  private void makeDirectory(SimulatedMember member, String path) {
    if (!member.hasDirectory(path)) {
      write(member, path, content(Type.DIRECTORY, Bytes.EMPTY, now(), 0755));
    }
  }

  private void remove(SimulatedMember member, String path) {
    List.copyOf(below(member.tree, path).keySet()).forEach(child -> remove(member, child));
    Content old = member.tree.remove(path);
    if (old != null) {
      oracle.userRemoved(path, old);
    }
  }

  private void communicate() {
    SimulatedMember member = pick(members);
    SimulatedMember peer = pick(members);
    int kind = random.nextInt(20);
    if (kind == 0) {
      partition = random.nextBoolean() ? 0 : random.nextInt(1 << members.size());
    } else if (kind < 3) {
      member.scan();
    } else if (kind < 5) {
      member.publish(pick(paths));
    } else if (arePeers(member, peer)) {
      int sides = partition >> members.indexOf(member) ^ partition >> members.indexOf(peer);
      boolean reachable = (sides & 1) == 0;
      if (reachable && kind < 18) {
        member.poll(peer, random.nextInt(1, 6));
      }
      if (kind > 7) {
        member.process(peer, random.nextInt(1, 6), reachable);
      }
    }
  }

  /** Heals the partition, exchanges rows until nothing changes, and checks the outcome. */
  private void settle() {
    partition = 0;
    members.forEach(SimulatedMember::scan);
    for (int pass = 0; pass < MAX_PASSES; pass++) {
      long before = members.stream().mapToLong(SimulatedMember::sequence).sum();
      boolean pending = false;
      for (SimulatedMember member : members) {
        for (SimulatedMember peer : members) {
          if (arePeers(member, peer)) {
            member.poll(peer, Integer.MAX_VALUE);
            member.process(peer, Integer.MAX_VALUE, true);
            pending |= member.hasPendingOffersFrom(peer);
          }
        }
      }
      if (!pending && before == members.stream().mapToLong(SimulatedMember::sequence).sum()) {
        oracle.checkSettled(members);
        return;
      }
    }
    throw oracle.violation(Guarantee.TERMINATION, "the exchange does not end");
  }

  private boolean arePeers(SimulatedMember member, SimulatedMember peer) {
    return !member.equals(peer) && (!relayed || member.receiveOnly || peer.receiveOnly);
  }

  private static Content content(Type type, Bytes data, long modifiedNanos, int mode) {
    long size = type == Type.FILE ? data.length() : 0;
    return new Content(type, data, size, modifiedNanos, type == Type.LINK ? 0 : mode, "www", "www");
  }

  /** The clock is coarse, so that modification times are often equal. */
  private long now() {
    return clock++ / 4L + random.nextInt(-clockSkew, clockSkew + 1);
  }

  private long newWriterId() {
    long id;
    do {
      id = random.nextLong(-99, 100);
    } while (!writerIds.add(id));
    return id;
  }

  private boolean oneIn(int cases) {
    return random.nextInt(cases) == 0;
  }

  private <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }
}
