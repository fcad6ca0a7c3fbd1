package io.ssyncd.files.tree;

import io.ssyncd.files.Manifest;
import io.ssyncd.files.RefusedException;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.files.TreeEntry.Type;
import io.ssyncd.files.Withheld;
import io.ssyncd.files.Withheld.Cause;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Turns readings of the live tree into what this host publishes, and decides which paths to wait
 * for and which to withhold. Used by the set's thread only, except for {@link #withheld}.
 */
final class Snapshots {
  private final Path root;
  private final TreeWatch watch;
  private final Settling settling;
  private final Collector collector;
  private @Nullable Snapshot scanned;
  private volatile List<Withheld> withheld = List.of();

  /** Reads the live tree. */
  @FunctionalInterface
  interface Reading {
    Found read() throws IOException, RefusedException;
  }

  /** Returns the version that the live tree is at. */
  @FunctionalInterface
  interface Base {
    Mark get() throws IOException;
  }

  Snapshots(Path root, TreeWatch watch, Collector collector) {
    this.root = root;
    this.watch = watch;
    this.settling = watch.settling();
    this.collector = collector;
  }

  /** Scans the tree for automatic publication, and updates the watches. */
  Snapshot scan(Reading reading, Base base) throws IOException, RefusedException {
    watch.scanBegins();
    scanned = null;
    List<Withheld> awaited = List.of();
    try {
      Found found = reading.read();
      watch.cover(directories(found));
      watch.noteDuringScan();
      Mark live = base.get();
      Set<String> restless = new HashSet<>(settling.changing(found, live.manifest()));
      Snapshot snapshot = new Snapshot(found, live, restless);
      awaited = awaited(found, settling::mayWithhold);
      List<Withheld> report = new ArrayList<>(snapshot.withheld());
      report.removeAll(new HashSet<>(awaited));
      report.stream()
          .filter(each -> each.cause() == Cause.OPEN)
          .forEach(each -> restless.add(each.path()));
      settling.withheld(restless);
      withheld = List.copyOf(report);
      scanned = snapshot;
      return snapshot;
    } finally {
      if (scanned == null) {
        withheld = List.of();
        settling.withheld(Set.of());
      }
      if (awaited.isEmpty()) {
        watch.scanEnds(scanned != null);
      } else {
        watch.scanEndsWithOpenFile();
      }
    }
  }

  private static List<String> directories(Found found) {
    List<String> all = new ArrayList<>(List.of(""));
    all.addAll(found.abandoned);
    for (TreeEntry entry : found.entries.values()) {
      if (entry.type() == Type.DIRECTORY) {
        all.add(entry.path());
      }
    }
    return all;
  }

  /** Returns the open files that the other edits still wait for. */
  private static List<Withheld> awaited(Found found, Predicate<String> overdue) {
    return found.withheld.entrySet().stream()
        .filter(each -> each.getValue() == Cause.OPEN && !overdue.test(each.getKey()))
        .map(each -> new Withheld(each.getKey(), Cause.OPEN))
        .toList();
  }

  /** Returns the last scan if it is still the one to publish, or else null. */
  @Nullable Snapshot scanned(long liveVersion) {
    Snapshot last = scanned;
    return last != null && last.baseVersion() == liveVersion && watch.isScanCurrent() ? last : null;
  }

  /**
   * Takes the tree as it is at this moment, including closed files that have not settled.
   *
   * @throws RefusedException if a file is open for writing and is still waited for
   */
  Snapshot now(Found found, Mark base) throws RefusedException {
    watch.note();
    Snapshot snapshot = new Snapshot(found, base, settling.justDeleted(found, base.manifest()));
    List<Withheld> awaited = awaited(found, settling::mayOmit);
    if (!awaited.isEmpty()) {
      throw Withheld.refusal("", awaited);
    }
    return snapshot;
  }

  /**
   * Stores the contents of a snapshot, and returns it without the restless files that have changed
   * since it was taken.
   *
   * @throws RefusedException if another file has changed since
   */
  Snapshot store(Snapshot snapshot) throws IOException, RefusedException {
    List<String> changed = collector.keep(root, snapshot.manifest());
    for (String path : changed) {
      if (!settling.mayOmit(path) && !snapshot.withholds(path)) {
        throw Collector.changedWhileRead(path);
      }
    }
    return changed.isEmpty() ? snapshot : snapshot.without(changed);
  }

  /**
   * Stores the contents of a snapshot and of the files that it withholds, and returns the tree that
   * the service would read. A withheld file that has changed since the reading counts as unedited.
   */
  Manifest storeWithWithheld(Snapshot snapshot, Found found, Mark base)
      throws IOException, RefusedException {
    Snapshot unused = store(snapshot);
    Map<String, TreeEntry> entries = new HashMap<>(found.entries);
    Map<String, TreeEntry> before = base.manifest().byPath();
    for (String path : collector.keep(root, Manifest.of(entries.values()))) {
      TreeEntry published = before.get(path);
      if (published != null && published.type() == Type.FILE) {
        entries.put(path, published);
      } else {
        entries.remove(path);
      }
    }
    return Manifest.of(entries.values());
  }

  /** Returns whether two readings differ in a path that may still delay a reload. */
  boolean editedBetween(Found earlier, Found later) {
    Set<String> edited = new HashSet<>(earlier.entries.keySet());
    later.entries.forEach(
        (path, entry) -> {
          if (entry.matches(earlier.entries.get(path))) {
            edited.remove(path);
          } else {
            edited.add(path);
          }
        });
    return !edited.stream().allMatch(settling::mayOmit);
  }

  /** Returns what the last scan withheld, except for open files that are still waited for. */
  List<Withheld> withheld() {
    return withheld;
  }
}
