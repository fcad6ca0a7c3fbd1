package io.ssyncd.files.tree;

import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.files.TreeEntry.Type;
import io.ssyncd.files.UnpublishablePath;
import io.ssyncd.files.UnpublishablePath.UnpublishableReason;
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
 * Builds the file tree that this member publishes from scans of the live directory. For each file
 * that is still changing, it decides whether to wait for the file or to publish without it. Used
 * only by the file set's thread, except for {@link #pathsLeftUnpublished}.
 */
final class PublishableTreeBuilder {
  private final Path root;
  private final FileSetWatcher watch;
  private final LocalEditDebouncer debouncer;
  private final FileToBlobStoreCopier collector;
  private @Nullable PublishableTree scanned;
  private volatile List<UnpublishablePath> withheld = List.of();

  /** Scans the live directory. */
  @FunctionalInterface
  interface LiveDirectoryScanner {
    FileSetScanResult scanDirectory() throws IOException, FileSetRefusedException;
  }

  /** Supplies the marker of the version that is installed in the live directory. */
  @FunctionalInterface
  interface InstalledVersionSupplier {
    InstalledVersionMarker get() throws IOException;
  }

  PublishableTreeBuilder(Path root, FileSetWatcher watch, FileToBlobStoreCopier collector) {
    this.root = root;
    this.watch = watch;
    this.debouncer = watch.debouncer();
    this.collector = collector;
  }

  /** Scans the live directory for automatic publication, and updates the inotify watches. */
  PublishableTree scanForAutomaticPublishing(
      LiveDirectoryScanner directoryScan, InstalledVersionSupplier installedVersionSupplier)
      throws IOException, FileSetRefusedException {
    watch.onScanStart();
    scanned = null;
    List<UnpublishablePath> awaited = List.of();
    try {
      FileSetScanResult found = directoryScan.scanDirectory();
      watch.watchDirectories(directoriesToWatch(found));
      watch.processEventsDuringScan();
      InstalledVersionMarker live = installedVersionSupplier.get();
      Set<String> unstablePaths =
          new HashSet<>(debouncer.findPathsStillChanging(found, live.manifest()));
      PublishableTree snapshot = new PublishableTree(found, live, unstablePaths);
      awaited = findOpenFilesToWaitFor(found, debouncer::maySkipFileThatKeepsChanging);
      List<UnpublishablePath> report = new ArrayList<>(snapshot.pathsLeftUnpublished());
      report.removeAll(new HashSet<>(awaited));
      report.stream()
          .filter(each -> each.cause() == UnpublishableReason.OPEN)
          .forEach(each -> unstablePaths.add(each.path()));
      debouncer.setContinuouslyChangingPaths(unstablePaths);
      withheld = List.copyOf(report);
      scanned = snapshot;
      return snapshot;
    } finally {
      if (scanned == null) {
        withheld = List.of();
        debouncer.setContinuouslyChangingPaths(Set.of());
      }
      if (awaited.isEmpty()) {
        watch.onScanEnd(scanned != null);
      } else {
        watch.scheduleRescanOfOpenFiles();
      }
    }
  }

  private static List<String> directoriesToWatch(FileSetScanResult found) {
    List<String> all = new ArrayList<>(List.of(""));
    all.addAll(found.abandoned);
    for (TreeEntry entry : found.entries.values()) {
      if (entry.type() == Type.DIRECTORY) {
        all.add(entry.path());
      }
    }
    return all;
  }

  /**
   * Returns the files that are open for writing and that publishing must still wait for.
   *
   * @param hasWaitedLongEnough tests whether publishing has already waited long enough for a path
   */
  private static List<UnpublishablePath> findOpenFilesToWaitFor(
      FileSetScanResult found, Predicate<String> hasWaitedLongEnough) {
    return found.withheld.entrySet().stream()
        .filter(
            each ->
                each.getValue() == UnpublishableReason.OPEN
                    && !hasWaitedLongEnough.test(each.getKey()))
        .map(each -> new UnpublishablePath(each.getKey(), UnpublishableReason.OPEN))
        .toList();
  }

  /**
   * Returns the file tree that the last directory scan prepared for publishing. Returns null if
   * that tree is outdated, because files have changed or another version has been installed since.
   */
  @Nullable PublishableTree lastScannedTreeIfUpToDate(long installedVersion) {
    PublishableTree last = scanned;
    return last != null
            && last.baseVersion() == installedVersion
            && watch.isLastScanStillPublishable()
        ? last
        : null;
  }

  /**
   * Builds the file list to publish from a directory scan, without waiting for files to stop
   * changing.
   *
   * @throws FileSetRefusedException if a file is open for writing, unless publishing has already
   *     waited the maximum time for that file
   */
  PublishableTree buildTreeWithoutDebouncing(FileSetScanResult found, InstalledVersionMarker base)
      throws FileSetRefusedException {
    watch.processEvents();
    PublishableTree snapshot =
        new PublishableTree(
            found, base, debouncer.findDeletionsTooRecentToPublish(found, base.manifest()));
    List<UnpublishablePath> awaited =
        findOpenFilesToWaitFor(found, debouncer::hasWaitForStableFileTimedOut);
    if (!awaited.isEmpty()) {
      throw UnpublishablePath.toException("", awaited);
    }
    return snapshot;
  }

  /**
   * Copies the scanned files into the blob store, and returns the tree to publish. A file that is
   * known to change continuously, and has changed again since the scan, is left unpublished.
   *
   * @throws FileSetRefusedException if any other file has changed since the scan
   */
  PublishableTree copyFilesToBlobStore(PublishableTree scannedTree)
      throws IOException, FileSetRefusedException {
    List<String> changed = collector.storeScannedFiles(root, scannedTree.readableEntries());
    for (String path : changed) {
      if (!debouncer.hasWaitForStableFileTimedOut(path)
          && !scannedTree.isWithheldFromPublishing(path)) {
        throw FileToBlobStoreCopier.changedWhileReadingException(path);
      }
    }
    return changed.isEmpty() ? scannedTree : scannedTree.withPathsLeftUnpublished(changed);
  }

  /**
   * Copies all scanned files into the blob store, including those that cannot be published.
   *
   * @return a manifest of the files that the service would read at a reload. If an unpublishable
   *     file has changed since the scan, the manifest contains the installed version's file
   *     instead, or omits the path if that version has no such file
   */
  Manifest copyAllScannedFilesToBlobStore(
      PublishableTree scannedTree,
      FileSetScanResult scanResult,
      InstalledVersionMarker installedVersion)
      throws IOException, FileSetRefusedException {
    PublishableTree unused = copyFilesToBlobStore(scannedTree);
    Map<String, TreeEntry> entries = new HashMap<>(scanResult.entries);
    Map<String, TreeEntry> before = installedVersion.manifest().byPath();
    for (String path : collector.storeScannedFiles(root, Manifest.of(entries.values()))) {
      TreeEntry published = before.get(path);
      if (published != null && published.type() == Type.FILE) {
        entries.put(path, published);
      } else {
        entries.remove(path);
      }
    }
    return Manifest.of(entries.values());
  }

  /**
   * Returns whether any file changed between two scans. A continuously changing file is ignored
   * once the time limit for waiting for it has expired.
   */
  boolean hasEditsBetweenScans(FileSetScanResult earlier, FileSetScanResult later) {
    Set<String> edited = new HashSet<>(earlier.entries.keySet());
    later.entries.forEach(
        (path, entry) -> {
          if (entry.equalsIgnoringTime(earlier.entries.get(path))) {
            edited.remove(path);
          } else {
            edited.add(path);
          }
        });
    return !edited.stream().allMatch(debouncer::hasWaitForStableFileTimedOut);
  }

  /**
   * Returns the paths that the last scan left out of publishing. An open file is not listed while
   * publishing is still waiting for it to be closed.
   */
  List<UnpublishablePath> pathsLeftUnpublished() {
    return withheld;
  }
}
