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

/**
 * Changes of a copy that take many commands. Each is first written down in the pool itself, by one
 * command, and {@link #finish} carries it out from there: at once, or after a crash.
 */
final class ZfsLayout {
  private final ZfsPool pool;
  private final Program zfs;
  private final String rewinding;

  ZfsLayout(ZfsPool pool) {
    this.pool = pool;
    this.zfs = pool.zfs;
    this.rewinding = pool.copy + ".to-";
  }

  /** Sets the copy aside, and makes a new one that shares all up to a generation with it. */
  void rewind(GenerationName to, long epoch) throws IOException {
    zfs.run("rename", pool.copy, rewinding + to.snapshot());
    finish(epoch);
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
        pool.setAside(part.name(), epoch);
      } else if (!strangers.contains(parent(part))) {
        zfs.run("rename", part.name(), pool.copies + "/" + pool.aside.gone(epoch, pool.names()));
      }
    }
  }

  private void moveIn(GenerationName name) throws IOException {
    SortedMap<String, String> byPlace = new TreeMap<>();
    for (ZfsPart part : pool.tree(pool.incoming)) {
      part.snapshot(name).map(Mark::place).ifPresent(place -> byPlace.put(place, part.name()));
    }
    for (Map.Entry<String, String> part : byPlace.entrySet()) {
      zfs.run("rename", part.getValue(), pool.copy + part.getKey());
    }
    zfs.run("destroy", "-r", pool.incoming);
  }

  private static String parent(ZfsPart part) {
    return part.name().substring(0, part.name().lastIndexOf('/'));
  }
}
