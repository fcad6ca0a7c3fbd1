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
 * Turns scans of the live directory into the tree that this member publishes. Decides which
 * changing files to wait for and which to leave unpublished. Used only by the file set's thread,
 * except for {@link #withheld}.
 */
final class Snapshots {
  private final Path root;
  private final TreeWatch watch;
  private final Settling settling;
  private final Collector collector;
  private @Nullable Snapshot scanned;
  private volatile List<Withheld> withheld = List.of();

  /** Scans the live directory. */
  @FunctionalInterface
  interface Reading {
    Found read() throws IOException, RefusedException;
  }

  /** Supplies the marker of the version that is installed in the live directory. */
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

  /** Scans the live directory for automatic publication, and updates the inotify watches. */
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

  /** Returns the files that are open for writing and still delay the publication of other edits. */
  private static List<Withheld> awaited(Found found, Predicate<String> overdue) {
    return found.withheld.entrySet().stream()
        .filter(each -> each.getValue() == Cause.OPEN && !overdue.test(each.getKey()))
        .map(each -> new Withheld(each.getKey(), Cause.OPEN))
        .toList();
  }

  /** Returns the result of the last scan if it is still valid for publishing; otherwise null. */
  @Nullable Snapshot scanned(long liveVersion) {
    Snapshot last = scanned;
    return last != null && last.baseVersion() == liveVersion && watch.isScanCurrent() ? last : null;
  }

  /**
   * Returns the directory's current state without waiting for the quiet period.
   *
   * @throws RefusedException if a file is open for writing and has not yet exceeded its time limit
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
   * Copies the files into the blob store, and returns the tree without the continuously changing
   * files that have changed since the scan.
   *
   * @throws RefusedException if any other file has changed since the scan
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
   * Copies all files into the blob store, including the unpublishable ones, and returns the
   * manifest of what the service would read. An unpublishable file that has changed since the scan
   * counts as unedited.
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

  /** Returns whether two scans differ in a path that may still delay a reload. */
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

  /**
   * Returns the paths that the last scan left unpublished, except open files that still delay
   * publishing.
   */
  List<Withheld> withheld() {
    return withheld;
  }
}
