package io.ssyncd.data.disk;

import io.ssyncd.data.GenerationName;
import io.ssyncd.data.disk.ZfsPart.Mark;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Performs changes to a ZFS replica that take several commands. One command first records the
 * intent in the pool. Then {@link #finish} carries the change out, either immediately or after a
 * crash.
 */
final class ZfsLayout {
  private static final Logger log = LoggerFactory.getLogger(ZfsLayout.class);

  /**
   * The ZFS property that marks a replica which became a preserved copy in its entirety. Its value
   * is {@link #LATEST} or {@link #EARLIER}.
   */
  private static final String REPLACED = "ssyncd:replaced";

  private static final String LATEST = "latest";
  private static final String EARLIER = "earlier";

  private final ZfsPool pool;
  private final ZfsDeletion deletion;
  private final Program zfs;
  private final String rewinding;

  ZfsLayout(ZfsPool pool) {
    this.pool = pool;
    this.zfs = pool.zfs;
    this.deletion = new ZfsDeletion(pool);
    this.rewinding = pool.copy + ".to-";
  }

  /**
   * Turns the replica into a preserved copy, and clones a new replica from the given generation.
   */
  void rewind(GenerationName to, long epoch) throws IOException {
    zfs.run("rename", pool.copy, rewinding + to.snapshot());
    finish(epoch);
  }

  /**
   * Turns the entire replica into a preserved copy, and marks it as the most recently replaced
   * replica.
   */
  void setCopyAside(long epoch) throws IOException {
    for (String earlier : replacedCopies()) {
      zfs.run("set", REPLACED + "=" + EARLIER, earlier);
    }
    zfs.run("set", REPLACED + "=" + LATEST, pool.copy);
    pool.setAside(pool.copy, epoch);
  }

  /**
   * Returns the former replicas that were preserved in their entirety and have not been dropped.
   */
  List<String> replacedCopies() throws IOException {
    List<String> replaced = new ArrayList<>();
    for (String name : pool.names()) {
      String dataset = pool.copies + "/" + name;
      if (pool.aside.matches(name) && !pool.get(REPLACED, dataset).equals("-")) {
        replaced.add(dataset);
      }
    }
    return replaced;
  }

  /**
   * Returns the datasets of the replica that was most recently preserved in its entirety, or an
   * empty list if there is none.
   */
  List<ZfsPart> predecessor() throws IOException {
    for (String dataset : replacedCopies()) {
      if (pool.get(REPLACED, dataset).equals(LATEST)) {
        return pool.tree(dataset);
      }
    }
    return List.of();
  }

  /**
   * Renames the datasets of a received generation to their final paths, and moves all other
   * datasets out of the replica.
   *
   * @param places maps each dataset's current name to its path in the replica
   */
  void arrange(GenerationName name, Map<String, String> places, long epoch) throws IOException {
    for (Map.Entry<String, String> part : places.entrySet()) {
      zfs.run("set", ZfsPool.PLACE + "=." + part.getValue(), part.getKey() + "@" + name.snapshot());
    }
    zfs.run("set", ZfsPool.COMPLETE + "=" + name.snapshot(), pool.incoming);
    finish(epoch);
  }

  void finish(long epoch) throws IOException {
    for (String name : pool.names()) {
      String dataset = pool.copies + "/" + name;
      if (dataset.startsWith(rewinding)) {
        cloneAt(
            dataset,
            GenerationName.ofSnapshot(dataset.substring(rewinding.length())).orElseThrow());
        pool.setAside(dataset, epoch);
      } else if (dataset.equals(pool.incoming)) {
        Optional<GenerationName> complete =
            GenerationName.ofSnapshot(pool.get(ZfsPool.COMPLETE, dataset));
        if (complete.isPresent()) {
          moveOut(complete.get(), epoch);
          moveIn(complete.get());
          deletion.discardIncoming(epoch);
        }
      }
    }
  }

  /**
   * Clones a dataset tree at a generation to form the new replica. Each clone is promoted, so that
   * it owns the snapshots up to its origin and can receive incremental streams.
   */
  private void cloneAt(String old, GenerationName at) throws IOException {
    for (ZfsPart part : pool.tree(old)) {
      String clone = pool.copy + part.path();
      if (part.snapshot(at).isEmpty() || !pool.exists(clone.substring(0, clone.lastIndexOf('/')))) {
        continue;
      }
      if (!pool.exists(clone)) {
        List<String> command = new ArrayList<>(List.of("clone"));
        part.carried().forEach((name, value) -> command.addAll(List.of("-o", name + "=" + value)));
        command.addAll(List.of(part.at(at), clone));
        zfs.run(command);
      }
      zfs.run("promote", clone);
    }
    for (ZfsPart part : pool.tree(old)) {
      if (pool.exists(pool.copy + part.path())) {
        new ZfsHostProperties(zfs).handOver(part.name(), pool.copy + part.path());
      }
    }
  }

  /**
   * Moves every dataset out of the replica unless the dataset and all of its ancestors are already
   * at their final paths.
   */
  private void moveOut(GenerationName name, long epoch) throws IOException {
    Set<String> staying = new HashSet<>(Set.of(pool.copies));
    Deque<ZfsPart> leaving = new ArrayDeque<>();
    Set<String> strangers = new HashSet<>();
    for (ZfsPart part : pool.tree(pool.copy)) {
      Optional<String> place = part.snapshot(name).map(Mark::place);
      if (place.isEmpty()) {
        strangers.add(part.name());
      }
      if (place.equals(Optional.of(part.path())) && staying.contains(parent(part))) {
        staying.add(part.name());
      } else {
        leaving.push(part);
      }
    }
    for (ZfsPart part : leaving) {
      if (!strangers.contains(part.name())) {
        zfs.run("rename", part.name(), pool.incoming + "/" + part.guid());
      } else if (part.path().isEmpty()) {
        setCopyAside(epoch);
      } else if (!strangers.contains(parent(part))) {
        retire(part, epoch);
      }
    }
  }

  /**
   * Moves out a child dataset that the live dataset no longer has. Snapshot retention deletes it
   * later, unless it has local changes and becomes a preserved copy.
   */
  private void retire(ZfsPart top, long epoch) throws IOException {
    for (ZfsPart part : pool.tree(top.name())) {
      List<String> changes = deletion.changes(part);
      if (!changes.isEmpty()) {
        log.warn(
            "ssyncd keeps {} as a preserved copy, which is not replicated, because {}.",
            top.name(),
            String.join(", and ", changes));
        pool.setAside(top.name(), epoch);
        return;
      }
    }
    zfs.run("rename", top.name(), pool.copies + "/" + pool.aside.gone(epoch, pool.names()));
  }

  private void moveIn(GenerationName name) throws IOException {
    SortedMap<String, String> byPlace = new TreeMap<>();
    for (ZfsPart part : pool.tree(pool.incoming)) {
      part.snapshot(name).map(Mark::place).ifPresent(place -> byPlace.put(place, part.name()));
    }
    for (Map.Entry<String, String> part : byPlace.entrySet()) {
      zfs.run("rename", part.getValue(), pool.copy + part.getKey());
    }
  }

  private static String parent(ZfsPart part) {
    return part.name().substring(0, part.name().lastIndexOf('/'));
  }
}
