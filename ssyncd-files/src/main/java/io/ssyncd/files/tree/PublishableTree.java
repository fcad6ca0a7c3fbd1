package io.ssyncd.files.tree;

import io.ssyncd.files.FileSetContentValidator;
import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.files.TreeEntry.Type;
import io.ssyncd.files.UnpublishablePath;
import io.ssyncd.files.UnpublishablePath.UnpublishableReason;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * The file list that this member would publish from its live directory. Some paths cannot be
 * published at present, such as files that are still being written. For such a path and everything
 * below it, the list contains the installed version's entries instead of the local ones. The path
 * then counts neither as edited nor as deleted.
 */
final class PublishableTree {
  private final FileSetScanResult scan;
  private final InstalledVersionMarker base;
  private final Map<String, UnpublishableReason> causes;
  private final Manifest manifest;
  private final List<UnpublishablePath> withheld = new ArrayList<>();

  /**
   * Builds the file tree to publish from a directory scan. Paths that cannot be published keep
   * their state from the installed version, {@code base}.
   *
   * @param changing further paths to leave unpublished, in addition to those that the scan found
   *     unpublishable
   * @throws FileSetRefusedException if the result is not a valid version
   */
  PublishableTree(FileSetScanResult scan, InstalledVersionMarker base, Collection<String> changing)
      throws FileSetRefusedException {
    this(scan, base, scan.withheld, changing);
  }

  private PublishableTree(
      FileSetScanResult scan,
      InstalledVersionMarker base,
      Map<String, UnpublishableReason> known,
      Collection<String> changing)
      throws FileSetRefusedException {
    scan.throwIfLimitsAreExceeded();
    this.scan = scan;
    this.base = base;
    this.causes = new TreeMap<>(known);
    changing.forEach(path -> causes.putIfAbsent(path, UnpublishableReason.CHANGING));
    boolean complete = causes.isEmpty() && scan.misnamed.isEmpty();
    this.manifest = complete ? scan.manifest() : buildPublishableManifest(base.manifest().byPath());
  }

  private Manifest buildPublishableManifest(Map<String, TreeEntry> installedEntries)
      throws FileSetRefusedException {
    Map<String, TreeEntry> all = new HashMap<>(scan.entries);
    all.keySet().removeIf(this::isWithheldFromPublishing);
    // The scan skips file names that the JVM's locale cannot decode. If the installed version has
    // such files, copy their entries from that version, so that they are not published as deleted.
    boolean hasUndecodableNames = scan.misnamed.containsValue(UnpublishableReason.LOCALE);
    for (TreeEntry entry : installedEntries.values()) {
      if (isWithheldFromPublishing(entry.path())
          || (hasUndecodableNames && !FileNameEncoding.canEncode(entry.path()))) {
        copyEntryAndMissingParents(entry, installedEntries, all);
      }
    }
    causes.forEach(
        (path, cause) -> {
          TreeEntry here = scan.entries.get(path);
          if (cause != UnpublishableReason.CHANGING
              || here == null
              || !here.equalsIgnoringTime(installedEntries.get(path))) {
            withheld.add(new UnpublishablePath(path, cause));
          }
        });
    scan.misnamed.forEach((path, cause) -> withheld.add(new UnpublishablePath(path, cause)));
    Manifest combined = Manifest.of(all.values());
    FileSetContentValidator.validateEntries(combined.entries());
    return combined;
  }

  /**
   * Adds an entry of the installed version to the tree that will be published. Also adds the
   * entry's parent directories if they were deleted or replaced locally.
   *
   * @param installedEntries the entries of the installed version, by path
   * @param targetEntries the entries to publish, by path
   */
  private static void copyEntryAndMissingParents(
      TreeEntry entry,
      Map<String, TreeEntry> installedEntries,
      Map<String, TreeEntry> targetEntries) {
    targetEntries.put(entry.path(), entry);
    TreeEntry parent = installedEntries.get(FileSetContentValidator.parentPath(entry.path()));
    if (parent != null) {
      TreeEntry now = targetEntries.get(parent.path());
      if (now == null || now.type() != Type.DIRECTORY) {
        copyEntryAndMissingParents(parent, installedEntries, targetEntries);
      }
    }
  }

  /** Returns whether a path, or a directory above it, is one of {@code paths}. */
  static boolean isAtOrBelow(Set<String> paths, String path) {
    for (String at = path; !at.isEmpty(); at = FileSetContentValidator.parentPath(at)) {
      if (paths.contains(at)) {
        return true;
      }
    }
    return false;
  }

  PublishableTree withPathsLeftUnpublished(Collection<String> pathsToOmit)
      throws FileSetRefusedException {
    return new PublishableTree(scan, base, causes, pathsToOmit);
  }

  boolean isWithheldFromPublishing(String path) {
    return isAtOrBelow(causes.keySet(), path);
  }

  long baseVersion() {
    return base.version();
  }

  Manifest manifest() {
    return manifest;
  }

  /**
   * Returns the entries that may be read from the live directory. The path of any other entry may
   * hold a device or a link, for example.
   */
  Manifest readableEntries() {
    Set<String> undescribed = scan.undescribedPaths();
    return new Manifest(
        manifest.entries().stream()
            .filter(each -> !isAtOrBelow(undescribed, each.path()))
            .toList());
  }

  /**
   * Returns the paths that are left out of publishing, for display to operators. A continuously
   * changing file is listed only while it differs from the installed version.
   */
  List<UnpublishablePath> pathsLeftUnpublished() {
    return List.copyOf(withheld);
  }
}
