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
 * Changes of a copy that take many commands. Each is first written down in the pool itself, by one
 * command, and {@link #finish} carries it out from there: at once, or after a crash.
 */
final class ZfsLayout {
  private static final Logger log = LoggerFactory.getLogger(ZfsLayout.class);

  /** Of a whole copy that was set aside: {@link #LATEST} or {@link #EARLIER}. */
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

  /** Sets the copy aside, and makes a new one that shares all up to a generation with it. */
  void rewind(GenerationName to, long epoch) throws IOException {
    zfs.run("rename", pool.copy, rewinding + to.snapshot());
    finish(epoch);
  }

  /** Sets the whole copy aside, and marks it as the {@link #predecessor} of the next one. */
  void setCopyAside(long epoch) throws IOException {
    for (String earlier : replacedCopies()) {
      zfs.run("set", REPLACED + "=" + EARLIER, earlier);
    }
    zfs.run("set", REPLACED + "=" + LATEST, pool.copy);
    pool.setAside(pool.copy, epoch);
  }

  /** Returns the whole copies that were set aside and have not been dropped. */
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

  /** Returns the parts of the copy that was last set aside as a whole; empty if there is none. */
  List<ZfsPart> predecessor() throws IOException {
    for (String dataset : replacedCopies()) {
      if (pool.get(REPLACED, dataset).equals(LATEST)) {
        return pool.tree(dataset);
      }
    }
    return List.of();
  }

  /**
   * Moves the parts of a generation to their places, and others out of the copy.
   *
   * @param places by the dataset that holds the part now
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

  /** Promoted, a clone has the snapshots up to its origin, and takes differences to that. */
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

  /** Leaves in the copy what is at its place, below parents that are. */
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

  /** A part that the live set has no more waits for retention, unless it has data of its own. */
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
