package io.ssyncd.directories.merge;

import io.ssyncd.directories.KeptFile.Reason;
import io.ssyncd.directories.RawPaths;
import io.ssyncd.directories.merge.Version.Origin;
import io.ssyncd.directories.merge.VersionVector.Dot;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;

/** A member's tree, index and feed in memory. It uses the merge rules as the daemon does. */
final class SimulatedMember {
  /**
   * @param past the published changes that have reached this row, as numbered by the oracle
   */
  record Row(String path, Version version, long sequence, BitSet past) {}

  /**
   * @param ancestors the sender's rows of a live entry's directories, outermost first
   */
  private record Offer(Row row, List<Row> ancestors) {}

  /** How far this member has read one peer's feed. */
  private static final class Subscription {
    final Map<String, Offer> pending = new LinkedHashMap<>();
    long cursor;
    boolean atEnd;
  }

  final String name;
  final boolean receiveOnly;
  final NavigableMap<String, Content> tree = new TreeMap<>();
  final NavigableMap<String, Row> index = new TreeMap<>();
  final Set<SimulationOracle.Data> aside = new HashSet<>();

  /** The paths whose unpublished deletion is a rename. */
  final Set<String> moved = new HashSet<>();

  private final SimulatedRules rules;
  private final SimulationOracle oracle;

  /** By the peer's writer ID, so that the feed of a new index is read from its start. */
  private final Map<Long, Subscription> subscriptions = new HashMap<>();

  private long writer;
  private long sequence;
  private boolean inFirstScan = true;

  SimulatedMember(
      String name,
      boolean receiveOnly,
      long writer,
      SimulatedRules rules,
      SimulationOracle oracle) {
    this.name = name;
    this.receiveOnly = receiveOnly;
    this.writer = writer;
    this.rules = rules;
    this.oracle = oracle;
  }

  static <T> NavigableMap<String, T> below(NavigableMap<String, T> entries, String path) {
    return entries.subMap(path + "/", false, path + (char) ('/' + 1), false);
  }

  boolean hasDirectory(String path) {
    return path.isEmpty() || (tree.containsKey(path) && tree.get(path).isDirectory());
  }

  long sequence() {
    return sequence;
  }

  boolean hasPendingOffersFrom(SimulatedMember peer) {
    return !subscription(peer).pending.isEmpty();
  }

  void loseIndex(long newWriter) {
    writer = newWriter;
    sequence = 0;
    inFirstScan = true;
    index.clear();
    moved.clear();
    subscriptions.clear();
  }

  void scan() {
    List.copyOf(index.keySet()).forEach(this::publish);
    tree.keySet().forEach(this::publish);
    inFirstScan = false;
  }

  /** Publishes the changes of a path: parents first, and deletions children first. */
  void publish(String path) {
    if (path.isEmpty() || receiveOnly) {
      return;
    }
    publish(RawPaths.parent(path));
    if (!hasDirectory(path)) {
      List.copyOf(below(index, path).descendingKeySet()).forEach(this::publishEntry);
    }
    publishEntry(path);
  }

  /** Returns whether the index already describes this content, so that a scan would skip it. */
  boolean hasIndexed(String path, Content content) {
    Content indexed = index.containsKey(path) ? index.get(path).version().live() : null;
    return content == null ? indexed == null : indexed != null && indexed.isEquivalentTo(content);
  }

  private void publishEntry(String path) {
    Content content = tree.get(path);
    boolean renamed = moved.remove(path);
    if (hasIndexed(path, content)) {
      return;
    }
    Version previous = version(path);
    Version next;
    if (content == null) {
      Origin origin = renamed ? Origin.MOVED : Origin.DELETED;
      next = Version.after(previous, origin, previous.content(), newDot());
    } else {
      Origin origin = inFirstScan && previous == null ? rules.originInFirstScan() : Origin.WRITTEN;
      next = Version.after(previous, origin, content, newDot());
    }
    store(path, next, oracle.published(path, next, past(path)));
  }

  /** Reads a page of the peer's feed. A newer row replaces a pending offer of the same path. */
  void poll(SimulatedMember peer, int pageSize) {
    Subscription subscription = subscription(peer);
    List<Row> rows = new ArrayList<>(peer.index.values());
    rows.removeIf(row -> row.sequence() <= subscription.cursor);
    rows.sort(Comparator.comparingLong(Row::sequence));
    subscription.atEnd = rows.size() <= pageSize;
    for (Row row : rows.subList(0, Math.min(pageSize, rows.size()))) {
      List<Row> ancestors = new ArrayList<>();
      String parent = row.version().isTombstone() ? "" : RawPaths.parent(row.path());
      for (; !parent.isEmpty(); parent = RawPaths.parent(parent)) {
        Row ancestor = peer.index.get(parent);
        oracle.checkParent(row, ancestor);
        ancestors.add(0, ancestor);
      }
      oracle.checkRoundTrip(row.version());
      subscription.pending.remove(row.path());
      subscription.pending.put(row.path(), new Offer(row, ancestors));
      subscription.cursor = row.sequence();
    }
  }

  /**
   * Processes pending offers in order, until {@code limit} of them are done.
   *
   * @param reachable whether contents can be fetched from the peer
   */
  void process(SimulatedMember peer, int limit, boolean reachable) {
    Map<String, Offer> pending = subscription(peer).pending;
    int done = 0;
    for (Offer offer : List.copyOf(pending.values())) {
      if (done < limit
          && offer.ancestors().stream().allMatch(row -> merge(peer, row, offer, reachable))
          && merge(peer, offer.row(), offer, reachable)) {
        pending.remove(offer.row().path());
        done++;
      }
    }
  }

  /** Returns false if the row must be retried. */
  private boolean merge(SimulatedMember peer, Row offered, Offer offer, boolean reachable) {
    String path = offered.path();
    publish(path);
    Version local = version(path);
    Version merged = rules.merge(local, offered.version());
    Content next = merged.live();
    BitSet past = union(past(path), offered.past());
    if (merged.equals(local)) {
      index.put(path, new Row(path, local, index.get(path).sequence(), past));
      return true;
    }
    if (next != null && next.isFile() && !holds(path, next)) {
      if (!reachable || !peer.holds(path, next)) {
        return false;
      }
    }
    if (!merged.isLiveDirectory()) {
      // A child's row must not stay live below a directory that is gone.
      List.copyOf(below(index, path).keySet()).forEach(this::publish);
    }
    if (!merged.isLiveDirectory() && !below(tree, path).isEmpty()) {
      if (receiveOnly || (rules.awaitsDeletionsOfChildren() && mayDeleteBelow(peer, path))) {
        return false;
      }
      keepDirectory(path, local, merged, past);
      return true;
    }
    if (next != null && !hasDirectory(RawPaths.parent(path))) {
      if (receiveOnly) {
        return false;
      }
      for (Row ancestor : offer.ancestors()) {
        String parent = ancestor.path();
        if (path.startsWith(parent + "/") && !hasDirectory(parent)) {
          keepDirectory(parent, ancestor.version(), version(parent), past(parent));
        }
      }
    }
    install(path, merged, past);
    return true;
  }

  private boolean mayDeleteBelow(SimulatedMember peer, String path) {
    Subscription subscription = subscription(peer);
    return !subscription.atEnd
        || subscription.pending.keySet().stream().anyMatch(each -> each.startsWith(path + "/"));
  }

  private void keepDirectory(String path, Version directory, Version overruled, BitSet past) {
    Version kept = rules.keepDirectory(directory, overruled, newDot());
    oracle.event(name, "keeps the directory", path);
    install(path, kept, oracle.published(path, kept, past));
  }

  private void install(String path, Version next, BitSet past) {
    // The trash expires, so only the losers of conflicts survive.
    if (rules.reasonToKeep(version(path), next) == Reason.CONFLICT) {
      aside.add(new SimulationOracle.Data(path, tree.get(path).data()));
      oracle.event(name, "sets aside", path);
    }
    if (next.isTombstone()) {
      tree.remove(path);
    } else {
      tree.put(path, next.content());
    }
    store(path, next, past);
  }

  private void store(String path, Version version, BitSet past) {
    index.put(path, new Row(path, version, ++sequence, past));
    oracle.stored(name, path, version);
  }

  boolean holds(String path, Content content) {
    return tree.containsKey(path) && tree.get(path).hasSameData(content);
  }

  Version version(String path) {
    return index.containsKey(path) ? index.get(path).version() : null;
  }

  private BitSet past(String path) {
    return index.containsKey(path) ? index.get(path).past() : new BitSet();
  }

  /** The counter is the sequence number under which the new version will be stored. */
  private Dot newDot() {
    return new Dot(writer, sequence + 1);
  }

  private Subscription subscription(SimulatedMember peer) {
    return subscriptions.computeIfAbsent(peer.writer, unused -> new Subscription());
  }

  private static BitSet union(BitSet first, BitSet second) {
    BitSet union = (BitSet) first.clone();
    union.or(second);
    return union;
  }
}
