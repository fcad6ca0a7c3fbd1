package io.ssyncd.files.tree;

import io.ssyncd.files.FileSetContentValidator;
import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.FileSetRefusedException.RefusalReason;
import io.ssyncd.files.Hash;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.ScanDepth;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.files.TreeEntry.Type;
import io.ssyncd.files.UnpublishablePath.UnpublishableReason;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.SeekableByteChannel;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.NotLinkException;
import java.nio.file.Path;
import java.nio.file.SecureDirectoryStream;
import java.nio.file.StandardOpenOption;
import java.security.MessageDigest;
import java.security.Principal;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Scans a file set's directory, and hashes only the files that are new or changed. Each entry is
 * opened relative to its parent, without following symbolic links. Entries that vanish during the
 * scan count as deleted. A path that cannot be replicated is withheld, and never fails the scan.
 * Not thread-safe.
 */
final class FileSetScanner {
  private static final Logger log = LoggerFactory.getLogger(FileSetScanner.class);

  /**
   * The error text for a file name that Java cannot encode, which depends on the locale in which
   * the JVM was started.
   */
  private static final String UNENCODABLE_NAME_MESSAGE =
      "has a name that the daemon's locale cannot represent. Start the daemon with LC_ALL=C.UTF-8";

  private final Path root;
  private final String livePath;
  private final FileSetExcludeRules excludes;
  private final FileProcessingThrottle throttle;
  private final Map<String, CachedEntry> cache = new HashMap<>();
  private final Map<Integer, String> users = new HashMap<>();
  private final Map<Integer, String> groups = new HashMap<>();
  private final Set<String> loggedReadErrors = new HashSet<>();

  private record CachedEntry(FileStat stat, TreeEntry entry) {}

  /**
   * Creates a scanner for a directory that need not exist yet.
   *
   * @param livePath the file set's live path, against which symbolic link targets are checked
   */
  FileSetScanner(
      Path root, Path livePath, FileSetExcludeRules excludes, FileProcessingThrottle throttle) {
    this.root = root;
    this.livePath = livePath.toString();
    this.excludes = excludes;
    this.throttle = throttle;
  }

  /**
   * Scans the directory and returns the entries found.
   *
   * @param version the version that the directory holds. Its leftover directories are left out of
   *     the result while they contain only ignored files
   * @throws FileSetRefusedException if the directory does not exist
   */
  FileSetScanResult scan(ScanDepth depth, InstalledVersionMarker version)
      throws IOException, FileSetRefusedException {
    if (depth == ScanDepth.ALL_FILES) {
      cache.clear();
    }
    users.clear();
    groups.clear();
    try {
      Path real = root.toRealPath();
      FileSetScanResult found =
          new FileSetScanResult(
              FileStat.of(real), FileSetMountTable.mountPointsBelow(real), version);
      try (SecureDirectoryStream<Path> in = SecureDirectoryTree.open(real)) {
        scanEntries(in, "", found);
      }
      cache.keySet().retainAll(found.entries.keySet());
      loggedReadErrors.retainAll(found.withheld.keySet());
      return found;
    } catch (NoSuchFileException | NotDirectoryException e) {
      throw new FileSetRefusedException(
          RefusalReason.SHRUNK,
          root + " is missing or is not a directory. Mount its disk, or create the directory");
    } catch (DirectoryIteratorException e) {
      throw e.getCause();
    }
  }

  /**
   * Returns a manifest without the paths that the file set's {@code only} setting (an allowlist of
   * top-level names) leaves out of replication.
   */
  Manifest filterManifestByIncludePatterns(Manifest version) {
    return excludes.filterManifestByIncludePatterns(version);
  }

  private void scanEntries(
      SecureDirectoryStream<Path> directoryStream,
      String parentPrefix,
      FileSetScanResult scanResult)
      throws IOException {
    for (Path file : directoryStream) {
      throttle.yieldCpuToSessionReplication();
      String path = parentPrefix + file.getFileName();
      if (addCachedEntryIfFileIsUnchanged(file, path, scanResult)) {
        continue;
      }
      boolean named = FileNameEncoding.isDecodable(file.getFileName());
      if (scanResult.exceedsFileSetLimits()
          || file.endsWith(FileSetContentValidator.METADATA_DIRECTORY)) {
        continue;
      }
      if (excludes.isExcluded(path)) {
        boolean unused = named && scanResult.ignored.add(path);
      } else if (!named) {
        scanResult.addPathWithUnsupportedName(
            parentPrefix + FileNameEncoding.escapedName(file),
            FileNameEncoding.diagnoseUndecodableFileName(UnpublishableReason.NAME));
      } else if (FileNameEncoding.hasControlCharacter(path)) {
        scanResult.addPathWithUnsupportedName(
            parentPrefix + FileNameEncoding.escapedName(file), UnpublishableReason.NAME);
      } else {
        scanEntryOrRecordError(directoryStream, file, path, scanResult);
      }
    }
  }

  /**
   * Adds a file's cached entry to the scan result if its attributes and owner names are unchanged.
   * Returns whether the entry was added. An error is left to the uncached scan, which reports it.
   */
  private boolean addCachedEntryIfFileIsUnchanged(Path file, String path, FileSetScanResult found) {
    CachedEntry before = cache.get(path);
    try {
      if (before == null
          || found.exceedsFileSetLimits()
          || !before.stat().equals(FileStat.of(file))
          || !before
              .entry()
              .owner()
              .equals(lookUpUserOrGroupName(users, "owner", before.stat().uid(), file))
          || !before
              .entry()
              .group()
              .equals(lookUpUserOrGroupName(groups, "group", before.stat().gid(), file))) {
        return false;
      }
    } catch (IOException e) {
      return false;
    }
    found.add(before.entry(), before.stat());
    return true;
  }

  private void scanEntryOrRecordError(
      SecureDirectoryStream<Path> parentDirectory,
      Path file,
      String path,
      FileSetScanResult scanResult)
      throws IOException {
    boolean mayBeDirectory = true;
    try {
      FileSetContentValidator.checkPath(path);
      FileStat stat = FileStat.of(file);
      mayBeDirectory = stat.fileType() == FileStat.DIRECTORY;
      scanEntry(parentDirectory, file, path, stat, scanResult);
    } catch (FileSetRefusedException e) {
      // The caller has checked the name, so only a length or an account name can be invalid.
      scanResult.addUnsupportedPath(
          path,
          e.reason() == RefusalReason.BOUND
              ? UnpublishableReason.LENGTH
              : UnpublishableReason.OWNER);
    } catch (NoSuchFileException | NotDirectoryException | NotLinkException e) {
      log.debug("{} was deleted during the scan.", file);
    } catch (IOException | DirectoryIteratorException e) {
      if (e instanceof InterruptedIOException || Thread.currentThread().isInterrupted()) {
        throw e;
      }
      if (loggedReadErrors.add(path)) {
        log.warn("Cannot read {}, so it is not replicated: {}", file, e.toString());
      }
      if (mayBeDirectory) {
        scanResult.addInaccessiblePath(path, UnpublishableReason.UNREADABLE);
      } else {
        scanResult.addUnsupportedPath(path, UnpublishableReason.UNREADABLE);
      }
    }
  }

  private void scanEntry(
      SecureDirectoryStream<Path> parentDirectory,
      Path file,
      String path,
      FileStat stat,
      FileSetScanResult scanResult)
      throws IOException, FileSetRefusedException {
    int type = stat.fileType();
    // vim creates an empty file with this name to test whether a directory is writable.
    boolean hasProbeName = path.equals("4913") || path.endsWith("/4913");
    boolean isProbe = hasProbeName && type == FileStat.FILE && stat.size() == 0;
    // Ignoring a published path would delete it on the other members.
    if ((isProbe || type == FileStat.SOCKET || type == FileStat.PIPE)
        && !scanResult.isPublished(path)) {
      scanResult.ignored.add(path);
      return;
    }
    switch (type) {
      case FileStat.DIRECTORY -> readDirectory(parentDirectory, file, path, stat, scanResult);
      case FileStat.FILE -> readFile(parentDirectory, file, path, stat, scanResult);
      case FileStat.LINK -> readLink(file, path, stat, scanResult);
      default -> scanResult.addUnsupportedPath(path, UnpublishableReason.SPECIAL);
    }
    if (hasProbeName) {
      // A cached entry would bypass this decision in the next scan.
      cache.remove(path);
    }
  }

  private void readLink(Path file, String path, FileStat stat, FileSetScanResult found)
      throws IOException, FileSetRefusedException {
    Path bytes = Files.readSymbolicLink(file);
    String target = bytes.toString();
    boolean isText = FileNameEncoding.isDecodableLinkTarget(bytes);
    if (!isText || FileNameEncoding.hasControlCharacter(target)) {
      found.addUnsupportedPath(
          path,
          isText
              ? UnpublishableReason.TARGET
              : FileNameEncoding.diagnoseUndecodableFileName(UnpublishableReason.TARGET));
    } else if (FileSetContentValidator.linkEscapesRoot(livePath, path, target)) {
      found.addUnsupportedPath(path, UnpublishableReason.OUTSIDE);
    } else {
      found.add(createEntry(Type.LINK, file, path, stat, null, target), stat);
    }
  }

  private void readDirectory(
      SecureDirectoryStream<Path> parentDirectory,
      Path file,
      String path,
      FileStat stat,
      FileSetScanResult scanResult)
      throws IOException, FileSetRefusedException {
    if (scanResult.mountPoints.contains(path)) {
      scanResult.addInaccessiblePath(path, UnpublishableReason.MOUNT);
      return;
    }
    // Read the directory's attributes first, because it may be deleted while its contents are
    // scanned.
    TreeEntry entry = createEntry(Type.DIRECTORY, file, path, stat, null, null);
    boolean hasAcl = PosixAcls.hasAccessAcl(file);
    int before = scanResult.entries.size();
    try (SecureDirectoryStream<Path> inner =
        parentDirectory.newDirectoryStream(file.getFileName(), LinkOption.NOFOLLOW_LINKS)) {
      scanEntries(inner, path + "/", scanResult);
    }
    if (scanResult.entries.size() > before || !scanResult.abandoned.contains(path)) {
      scanResult.add(entry, stat);
      if (hasAcl) {
        scanResult.withheld.put(path, UnpublishableReason.ACL);
      } else if (stat.isStickyAndWritableByNonOwners()) {
        scanResult.withheld.put(path, UnpublishableReason.STICKY);
      }
    }
  }

  /**
   * Hashes a file. Marks it as unpublishable if it is too large, is being written or has an ACL.
   */
  private void readFile(
      SecureDirectoryStream<Path> parentDirectory,
      Path file,
      String path,
      FileStat stat,
      FileSetScanResult scanResult)
      throws IOException, FileSetRefusedException {
    if (stat.size() > FileSetContentValidator.MAX_FILE_BYTES) {
      // Publishing waits for an open file, which may be a temporary file or may still shrink.
      scanResult.addUnsupportedPath(
          path,
          NativeFiles.isBeingWritten(file) ? UnpublishableReason.OPEN : UnpublishableReason.SIZE);
      return;
    }
    long nowMs = System.currentTimeMillis();
    MessageDigest digest = Hash.newDigest();
    ByteBuffer buffer = FileContentIo.threadLocalBuffer();
    try (SeekableByteChannel from =
        parentDirectory.newByteChannel(
            file.getFileName(), Set.of(StandardOpenOption.READ, LinkOption.NOFOLLOW_LINKS))) {
      while (from.position() <= FileSetContentValidator.MAX_FILE_BYTES
          && from.read(buffer.clear()) > 0) {
        digest.update(buffer.flip());
        throttle.yieldCpuToSessionReplication();
      }
    }
    TreeEntry entry = createEntry(Type.FILE, file, path, stat, Hash.finish(digest), null);
    if (PosixAcls.hasAccessAcl(file)) {
      scanResult.withheld.put(path, UnpublishableReason.ACL);
    } else if (NativeFiles.isBeingWritten(file) || !FileStat.of(file).equals(stat)) {
      scanResult.withheld.put(path, UnpublishableReason.OPEN);
    } else if (stat.isCtimeOlderThanOneClockTick(nowMs)) {
      cache.put(path, new CachedEntry(stat, entry));
    }
    scanResult.add(entry, stat);
  }

  private TreeEntry createEntry(
      Type type,
      Path file,
      String path,
      FileStat stat,
      @Nullable Hash hash,
      @Nullable String target)
      throws IOException, FileSetRefusedException {
    boolean isFile = type == Type.FILE;
    TreeEntry entry =
        new TreeEntry(
            path,
            type,
            type == Type.LINK ? 0777 : stat.permissions(),
            lookUpUserOrGroupName(users, "owner", stat.uid(), file),
            lookUpUserOrGroupName(groups, "group", stat.gid(), file),
            isFile ? stat.modifiedMs() : 0,
            isFile ? stat.size() : 0,
            hash,
            target);
    FileSetContentValidator.checkEntry(entry);
    return entry;
  }

  /** Returns the name of a user or group ID. Each ID is looked up only once per scan. */
  private String lookUpUserOrGroupName(
      Map<Integer, String> namesById, String attributeName, int id, Path file) throws IOException {
    String name = namesById.get(id);
    if (name == null) {
      Object principal =
          Files.getAttribute(file, "unix:" + attributeName, LinkOption.NOFOLLOW_LINKS);
      name = ((Principal) principal).getName();
      namesById.put(id, name);
    }
    return name;
  }

  /**
   * Checks that the JVM's locale can encode all paths and link targets of a manifest.
   *
   * @throws FileSetRefusedException if a name cannot be encoded
   */
  static void checkLocaleCanEncodePaths(Manifest manifest) throws FileSetRefusedException {
    for (TreeEntry entry : manifest.entries()) {
      try {
        Path unused = Path.of(entry.path(), Objects.requireNonNullElse(entry.target(), ""));
      } catch (InvalidPathException e) {
        throw new FileSetRefusedException(
            RefusalReason.UNSAFE, entry.path() + " " + UNENCODABLE_NAME_MESSAGE);
      }
    }
  }
}
