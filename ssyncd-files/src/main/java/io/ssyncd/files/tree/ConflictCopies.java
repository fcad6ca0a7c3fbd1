package io.ssyncd.files.tree;

import io.ssyncd.files.FileSetContentValidator;
import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.OverwrittenLocalEdit;
import io.ssyncd.files.OverwrittenLocalEdit.OverwriteCause;
import io.ssyncd.files.RevertedLocalChanges;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.log.file.OwnFiles;
import java.io.IOException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFileAttributes;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Saves local edits that a new file set version would overwrite. These conflict copies are stored
 * in {@code .ssyncd/aside/VERSION} in the file set's directory. No unpublished content is removed
 * without such a copy. A copy is reported to operators until its content is published or an
 * operator dismisses it. Not thread-safe.
 *
 * <p>If the same file is saved again, the new copy's name ends in {@code ~}, {@code ~2} and so on.
 * A file that is open for writing is moved here, so its writer's later output goes to the copy. An
 * undone deletion or change of owner or mode is reported without a copy, unless a restore on the
 * same member undid the deletion.
 */
final class ConflictCopies {
  /**
   * The limit on conflict copies (saved local edits) that no operator has dismissed. At this limit,
   * the member rejects file set changes that could create more copies.
   */
  static final int MAX_COPIES = 2 * FileSetContentValidator.MAX_FILES;

  /**
   * When the undismissed conflict copies reach this total size, a member rejects changes that could
   * add more.
   */
  static final long MAX_BYTES = 10 * FileSetContentValidator.MAX_TOTAL_BYTES;

  private static final int MAX_NAME_BYTES = 255;

  private static final Logger log = LoggerFactory.getLogger(ConflictCopies.class);

  private final Path root;
  private final Path copiesDirectory;
  private final BeforeDiskWriteHook writeObserver;
  private final ConflictCopyIndex records;

  ConflictCopies(Path root, BeforeDiskWriteHook writeObserver) {
    Path own = root.resolve(FileSetContentValidator.METADATA_DIRECTORY);
    this.root = root;
    this.copiesDirectory = own.resolve("aside");
    this.writeObserver = writeObserver;
    this.records = new ConflictCopyIndex(own, writeObserver);
  }

  /**
   * Saves a file as a conflict copy by creating a hard link, so that the live path stays readable
   * and late writes reach the copy. The caller must call {@link #syncCopiesAndIndexToDisk} before
   * it replaces or deletes the live file.
   */
  void hardLinkAsConflictCopy(
      Path file, String path, OverwriteCause cause, long previousVersion, long version)
      throws IOException {
    Path to = chooseCopyPath(file, path, version);
    if (!Files.exists(to, LinkOption.NOFOLLOW_LINKS)) {
      writeObserver.beforeWrite("keep " + path);
      Path unused = Files.createLink(to, file);
    }
    records.add(
        new OverwrittenLocalEdit(
            path, root.relativize(to).toString(), cause, previousVersion, version, ""));
  }

  /**
   * Moves a file or a complete directory out of the live directory, and records it as a conflict
   * copy.
   */
  void moveToConflictCopy(
      Path file, String path, OverwriteCause cause, long previousVersion, long version)
      throws IOException {
    Path to = chooseCopyPath(file, path, version);
    records.add(
        new OverwrittenLocalEdit(
            path, root.relativize(to).toString(), cause, previousVersion, version, ""));
    syncCopiesAndIndexToDisk();
    writeObserver.beforeWrite("move away " + path);
    Files.move(file, to, StandardCopyOption.ATOMIC_MOVE);
  }

  /**
   * Records the edits that an installation undoes but that have no content to save, such as
   * deletions and mode changes (see {@link
   * RevertedLocalChanges#findRevertedDeletionsAndMetadataEdits}). The caller must call {@link
   * #syncCopiesAndIndexToDisk} afterwards.
   */
  void recordRevertedChangesWithoutContent(
      Map<String, String> editedStateByPath,
      OverwriteCause cause,
      long previousVersion,
      long version)
      throws IOException {
    for (Map.Entry<String, String> each : editedStateByPath.entrySet()) {
      records.add(
          new OverwrittenLocalEdit(
              each.getKey(), "", cause, previousVersion, version, each.getValue()));
    }
  }

  /**
   * Returns a text with the file's owner and mode, or {@link RevertedLocalChanges#DELETED} if the
   * file does not exist. The format is that of {@link RevertedLocalChanges#describeOwnerAndMode}.
   */
  static String describeOwnerAndMode(Path file) throws IOException {
    if (!Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
      return RevertedLocalChanges.DELETED;
    }
    PosixFileAttributes attributes =
        Files.readAttributes(file, PosixFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
    return RevertedLocalChanges.describeOwnerAndMode(
        attributes.isSymbolicLink(),
        FileStat.of(file).permissions(),
        attributes.owner().getName(),
        attributes.group().getName());
  }

  /**
   * Returns the paths in {@code versionEntriesByPath} whose content is already saved in a conflict
   * copy that no operator has dismissed.
   */
  Set<String> pathsSavedAsConflictCopies(Map<String, TreeEntry> versionEntriesByPath)
      throws IOException {
    Set<String> paths = new HashSet<>();
    for (OverwrittenLocalEdit each : records.listConflicts()) {
      TreeEntry entry = versionEntriesByPath.get(each.path());
      Path copy = root.resolve(each.conflictCopyPath());
      if (entry != null && existsInCopiesDirectory(copy) && hasSameContentAsEntry(copy, entry)) {
        paths.add(each.path());
      }
    }
    return paths;
  }

  void syncCopiesAndIndexToDisk() throws IOException {
    records.sync();
  }

  /**
   * Chooses where to store a conflict copy, and creates the parent directories. The returned path
   * is either unused or already a hard link to {@code file}. Symbolic links are never followed,
   * because an earlier conflict copy on the path may itself be a symbolic link.
   */
  private Path chooseCopyPath(Path file, String path, long version) throws IOException {
    Path to = Files.createDirectories(copiesDirectory.resolve(Long.toString(version)));
    String[] names = path.split("/", -1);
    for (int level = 0; level < names.length - 1; level++) {
      to = to.resolve(names[level]);
      for (int taken = 1; !Files.isDirectory(to, LinkOption.NOFOLLOW_LINKS); ) {
        if (Files.exists(to, LinkOption.NOFOLLOW_LINKS)) {
          to = to.resolveSibling(numberedName(names[level], taken++));
        } else {
          Files.createDirectory(to);
        }
      }
    }
    to = to.resolve(names[names.length - 1]);
    long inode = FileStat.of(file).inode();
    for (int taken = 1;
        Files.exists(to, LinkOption.NOFOLLOW_LINKS) && FileStat.of(to).inode() != inode;
        taken++) {
      to = to.resolveSibling(numberedName(names[names.length - 1], taken));
    }
    return to;
  }

  /**
   * Returns NAME~, NAME~2 and so on. NAME is truncated if the result would exceed the file name
   * limit.
   */
  private static String numberedName(String name, int number) {
    String suffix = number == 1 ? "~" : "~" + number;
    String stem = name;
    while ((stem + suffix).getBytes(FileNameEncoding.CHARSET).length > MAX_NAME_BYTES) {
      stem = stem.substring(0, stem.offsetByCodePoints(stem.length(), -1));
    }
    return stem + suffix;
  }

  /** Returns the undismissed copies, the oldest first. */
  List<OverwrittenLocalEdit> listUndismissedConflicts() throws IOException {
    return records.listConflicts();
  }

  /**
   * Removes all conflict copies (backups of overwritten local edits) from the list that operators
   * are warned about. The copies stay on disk until {@link #pruneDismissedCopies} deletes them.
   */
  void dismissAllCopies() throws IOException {
    records.remove(records.listConflicts());
  }

  /**
   * Clears the conflict reports that a successfully rolled-out version has made obsolete. A
   * conflict copy is deleted if the version has the same content at the same path. The report of an
   * overwritten deletion, owner change or mode change is removed if the version contains that
   * change.
   *
   * @return false if some reports could not be cleared yet, so that the call must be repeated
   */
  boolean clearConflictsResolvedByVersion(long version, Manifest rolledOutManifest)
      throws IOException {
    Map<String, TreeEntry> entries = rolledOutManifest.byPath();
    List<OverwrittenLocalEdit> redundant = new ArrayList<>();
    List<OverwrittenLocalEdit> redone = new ArrayList<>();
    boolean complete = true;
    for (OverwrittenLocalEdit each : records.listConflicts()) {
      TreeEntry entry = entries.get(each.path());
      if (!each.hasConflictCopy()
          && version >= each.previousVersion()
          && each.undoneOwnerAndMode().equals(RevertedLocalChanges.describeOwnerAndMode(entry))) {
        // An earlier installation reverted a local deletion, chown or chmod. The new version
        // includes that local edit. Clear the conflict only when the file on disk matches the new
        // version, because publishing the file before then could revert the edit again.
        if (each.undoneOwnerAndMode().equals(describeOwnerAndMode(root.resolve(each.path())))) {
          redone.add(each);
        } else {
          complete = false;
        }
      }
      Path copy = root.resolve(each.conflictCopyPath());
      if (entry == null || version < each.previousVersion() || !existsInCopiesDirectory(copy)) {
        continue;
      }
      if (FileStat.of(copy).fileType() == FileStat.FILE && NativeFiles.isBeingWritten(copy)) {
        complete = false;
      } else if (hasSameContentAsEntry(copy, entry)) {
        redundant.add(each);
      }
    }
    records.remove(redone);
    records.remove(redundant);
    for (OverwrittenLocalEdit each : redundant) {
      log.info(
          "Deleting the conflict copy of {}, because version {} now contains the same edit.",
          each.path(),
          version);
      deleteWithEmptyParents(root.resolve(each.conflictCopyPath()));
    }
    return complete;
  }

  private boolean existsInCopiesDirectory(Path copy) {
    return copy.normalize().startsWith(copiesDirectory.normalize())
        && Files.exists(copy, LinkOption.NOFOLLOW_LINKS);
  }

  static boolean hasSameContentAsEntry(Path copy, TreeEntry entry) throws IOException {
    FileStat stat = FileStat.of(copy);
    return switch (entry.type()) {
      case FILE ->
          stat.fileType() == FileStat.FILE
              && stat.size() == entry.size()
              && new BlobLocation(copy, 0, stat.size())
                  .storedContentMatchesHash(Objects.requireNonNull(entry.hash()));
      case LINK ->
          stat.fileType() == FileStat.LINK
              && Files.readSymbolicLink(copy).toString().equals(entry.target());
      case DIRECTORY -> false;
    };
  }

  private void deleteWithEmptyParents(Path copy) throws IOException {
    for (Path at = copy; !at.equals(copiesDirectory); at = Objects.requireNonNull(at.getParent())) {
      try {
        Files.delete(at);
      } catch (DirectoryNotEmptyException e) {
        return;
      }
    }
  }

  /**
   * Throws if the conflict copies (backups of overwritten local edits) have reached the count or
   * size limit. Only copies that no operator has dismissed count. Such copies are never deleted to
   * make space.
   */
  void throwIfConflictCopyLimitReached() throws IOException, FileSetRefusedException {
    List<OverwrittenLocalEdit> copies = records.listConflicts();
    long bytes =
        copies.stream()
            .filter(OverwrittenLocalEdit::hasConflictCopy)
            .mapToLong(each -> root.resolve(each.conflictCopyPath()).toFile().length())
            .sum();
    if (copies.size() >= MAX_COPIES || bytes >= MAX_BYTES) {
      throw new FileSetRefusedException(
          FileSetRefusedException.RefusalReason.BOUND,
          "this member has reached its limit for conflict copies ("
              + copies.size()
              + " copies, "
              + (bytes >> 20)
              + " MiB). Review "
              + copiesDirectory
              + ", then run ssyncdctl files dismiss");
    }
  }

  /** Returns the conflict copy directories, one for each version, newest first. */
  List<Path> listVersionDirectories() throws IOException {
    List<Path> found = new ArrayList<>();
    try (DirectoryStream<Path> some =
        Files.newDirectoryStream(copiesDirectory, ConflictCopies::isVersionDirectory)) {
      some.forEach(found::add);
    } catch (NoSuchFileException e) {
      return List.of();
    }
    found.sort(Comparator.comparingLong(ConflictCopies::parseVersion).reversed());
    return found;
  }

  private static boolean isVersionDirectory(Path path) {
    return path.getFileName().toString().matches("[0-9]{1,18}");
  }

  private static long parseVersion(Path versionDirectory) {
    return Long.parseLong(versionDirectory.getFileName().toString());
  }

  /**
   * Deletes old conflict copies, which are stored in one directory for each version. Keeps every
   * directory with a copy that no operator has dismissed yet. Of the other directories, keeps the
   * newest {@code dismissedDirectoriesToKeep}.
   */
  void pruneDismissedCopies(int dismissedDirectoriesToKeep) throws IOException {
    Set<Long> reported = new HashSet<>();
    records.listConflicts().forEach(each -> reported.add(each.overwritingVersion()));
    List<Path> found =
        listVersionDirectories().stream()
            .filter(each -> !reported.contains(parseVersion(each)))
            .toList();
    for (Path each :
        found.subList(Math.min(dismissedDirectoriesToKeep, found.size()), found.size())) {
      writeObserver.beforeWrite("forget " + each.getFileName());
      log.warn(
          "Deleting the old conflict copies in {}, because the number of conflict copy directories"
              + " exceeds the file set's 'keep' setting.",
          each);
      OwnFiles.deleteRecursively(each);
    }
  }
}
