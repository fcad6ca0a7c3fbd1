package io.ssyncd.files.tree;

import io.ssyncd.files.FileSetContentValidator;
import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.files.TreeEntry.Type;
import io.ssyncd.files.UnpublishablePath;
import io.ssyncd.files.UnpublishablePath.UnpublishableReason;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The result of scanning a file set's directory. Not thread-safe. */
final class FileSetScanResult {
  /** The attributes of the file set's top directory, which is not part of any version. */
  final FileStat root;

  final Map<String, TreeEntry> entries = new HashMap<>();

  /** The attributes of each entry at the time of the scan, by path. */
  final Map<String, FileStat> stats = new HashMap<>();

  /** The paths that replication ignores: excluded files, sockets, pipes and vim's probe. */
  final Set<String> ignored = new TreeSet<>();

  /**
   * The withheld paths that {@link #entries} cannot describe, such as oversized files and symbolic
   * links that point outside the file set. An installation can replace them after it has saved a
   * conflict copy.
   */
  final Set<String> unsupported = new TreeSet<>();

  /**
   * The withheld paths whose contents are unknown: mount points and unreadable directories. An
   * installation never changes them, because it cannot save a conflict copy.
   */
  final Set<String> inaccessible = new TreeSet<>();

  /**
   * The paths that cannot be published in their current state, each with the cause. {@link
   * #entries} still describes them as they are on disk, unless they are {@link #unsupported} or
   * {@link #inaccessible}.
   */
  final Map<String, UnpublishableReason> withheld = new TreeMap<>();

  /**
   * The files and directories whose names cannot be replicated, each with the cause. The keys are
   * paths in which unusual bytes are escaped. These files appear nowhere else in this scan result,
   * so installing a version leaves them untouched.
   */
  final Map<String, UnpublishableReason> misnamed = new TreeMap<>();

  final Set<String> mountPoints;

  /** The directories that a version deleted but that remain because they contain ignored files. */
  final Set<String> abandoned;

  private final Manifest version;
  private final long startedMs = System.currentTimeMillis();
  private @Nullable FileSetRefusedException limitError;
  private @Nullable Manifest manifest;
  private int files;
  private int directories;
  private long bytes;

  /**
   * @param root the attributes of the top directory
   * @param mountPoints the mount points below the top directory
   * @param version the version that the directory holds
   */
  FileSetScanResult(FileStat root, Set<String> mountPoints, InstalledVersionMarker version) {
    this.root = root;
    this.mountPoints = mountPoints;
    this.abandoned = version.leftoverDirectories();
    this.version = version.manifest();
  }

  /** Returns whether the version that the directory holds contains the path. */
  boolean isPublished(String path) {
    return version.entries().stream().anyMatch(each -> each.path().equals(path));
  }

  void add(TreeEntry entry, FileStat stat) {
    entries.put(entry.path(), entry);
    stats.put(entry.path(), stat);
    if (entry.type() == Type.DIRECTORY) {
      directories++;
    } else {
      files++;
    }
    bytes += entry.size();
    try {
      FileSetContentValidator.checkTotalsAreWithinLimits(entry.path(), files, directories, bytes);
    } catch (FileSetRefusedException e) {
      limitError = limitError == null ? e : limitError;
    }
  }

  void addUnsupportedPath(String path, UnpublishableReason cause) {
    unsupported.add(path);
    withheld.put(path, cause);
  }

  /** Also drops whatever the scan found below the path before it failed. */
  void addInaccessiblePath(String path, UnpublishableReason cause) {
    String prefix = path + "/";
    entries.keySet().removeIf(each -> each.startsWith(prefix));
    unsupported.removeIf(each -> each.startsWith(prefix));
    inaccessible.add(path);
    withheld.put(path, cause);
  }

  /** Returns the paths that exist on disk and are not ignored, but are missing from the entries. */
  Set<String> undescribedPaths() {
    Set<String> paths = new TreeSet<>(unsupported);
    paths.addAll(inaccessible);
    return paths;
  }

  /**
   * Returns the part of a version that an installation writes, which is everything outside the
   * {@link #inaccessible} paths.
   *
   * @throws FileSetRefusedException if {@code next} changes such a path, or replaces a directory
   *     above it
   */
  Manifest selectInstallableEntries(Manifest installed, Manifest next)
      throws FileSetRefusedException {
    if (inaccessible.isEmpty()) {
      return next;
    }
    Map<String, TreeEntry> before = installed.byPath();
    Map<String, TreeEntry> after = next.byPath();
    for (String path : inaccessible) {
      Set<String> subtree = Set.of(path);
      for (TreeEntry entry :
          Stream.concat(before.values().stream(), after.values().stream()).toList()) {
        TreeEntry wanted = after.get(entry.path());
        if (PublishableTree.isAtOrBelow(subtree, entry.path())
            ? wanted == null || !wanted.equalsIgnoringTime(before.get(entry.path()))
            : wanted != null
                && wanted.type() != Type.DIRECTORY
                && path.startsWith(entry.path() + "/")) {
          throw UnpublishablePath.toException(
              "the version changes " + entry.path() + ", but ",
              List.of(new UnpublishablePath(path, Objects.requireNonNull(withheld.get(path)))));
        }
      }
    }
    after.keySet().removeIf(path -> PublishableTree.isAtOrBelow(inaccessible, path));
    return Manifest.of(after.values());
  }

  void addPathWithUnsupportedName(String escapedPath, UnpublishableReason cause) {
    if (misnamed.size() < FileSetContentValidator.MAX_FILES) {
      misnamed.put(escapedPath, cause);
    }
  }

  /**
   * Returns whether the path changed during this scan, or within {@code marginBeforeScan} before
   * the scan started. A change time in the future is ignored, because it means that the clock was
   * set back.
   */
  boolean hasChangedRecently(String path, Duration marginBeforeScan) {
    FileStat stat = stats.get(path);
    long changedMs = stat == null ? 0 : stat.changedNanos() / FileStat.NANOS_PER_MS;
    return changedMs > startedMs - marginBeforeScan.toMillis()
        && changedMs <= System.currentTimeMillis();
  }

  /**
   * Returns whether the directory exceeds a file set limit. The scan skips the remaining files in
   * that case.
   */
  boolean exceedsFileSetLimits() {
    return limitError != null;
  }

  /**
   * Throws if the directory as a whole exceeds a limit. The scan is incomplete then, so the member
   * can neither publish nor install a version.
   */
  void throwIfLimitsAreExceeded() throws FileSetRefusedException {
    if (limitError != null) {
      throw limitError;
    }
  }

  /**
   * Returns the file list of the complete directory. Use {@link PublishableTree} instead to leave
   * out the paths that cannot be published, such as files that are still being written.
   *
   * @throws FileSetRefusedException if the directory, or any path in it, cannot be published
   */
  Manifest manifest() throws FileSetRefusedException {
    throwIfLimitsAreExceeded();
    if (!withheld.isEmpty() || !misnamed.isEmpty()) {
      throw UnpublishablePath.toException(
          "",
          Stream.concat(withheld.entrySet().stream(), misnamed.entrySet().stream())
              .map(each -> new UnpublishablePath(each.getKey(), each.getValue()))
              .toList());
    }
    if (manifest == null) {
      Manifest all = Manifest.of(entries.values());
      FileSetContentValidator.validateEntries(all.entries());
      manifest = all;
    }
    return manifest;
  }
}
