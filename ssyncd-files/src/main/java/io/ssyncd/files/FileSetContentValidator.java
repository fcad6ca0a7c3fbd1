package io.ssyncd.files;

import io.ssyncd.files.FileSetRefusedException.RefusalReason;
import io.ssyncd.files.TreeEntry.Type;
import io.ssyncd.session.Bytes;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/**
 * Validates the contents and size limits of a file set. The publishing member applies these rules,
 * and every receiving member checks them again, because it writes the files as root.
 */
public final class FileSetContentValidator {
  /**
   * The name of ssyncd's private subdirectory in a file set's directory. It is never replicated.
   */
  public static final String METADATA_DIRECTORY = ".ssyncd";

  /** The maximum number of files and links in a file set. */
  public static final int MAX_FILES = 10_000;

  public static final int MAX_DIRECTORIES = 1_000;
  public static final long MAX_TOTAL_BYTES = 100L * 1024 * 1024;
  public static final long MAX_FILE_BYTES = 16L * 1024 * 1024;
  public static final int MAX_DEPTH = 32;

  /** The maximum length of a path or a link target, in UTF-8 bytes. */
  public static final int MAX_PATH_BYTES = 1_024;

  private static final long MIB = 1024 * 1024;
  private static final String SIZE_ADVICE =
      "Exclude files that need no replication, or use a shared directory or a dataset";

  private static final int MAX_NAME_BYTES = 255;
  private static final int PERMISSIONS = 0777;

  private FileSetContentValidator() {}

  /**
   * Validates a file list. Whether links escape the directory is checked separately by {@link
   * #linkEscapesRoot}.
   *
   * @throws FileSetRefusedException for the first entry that violates a rule
   */
  public static void validateEntries(List<TreeEntry> entries) throws FileSetRefusedException {
    Set<String> directories = new HashSet<>(Set.of(""));
    int files = 0;
    long bytes = 0;
    String before = "";
    for (TreeEntry entry : entries) {
      String path = entry.path();
      checkPath(path);
      requireSafe(
          Manifest.comparePaths(before, path) < 0, path, "is out of order in the file list");
      requireSafe(
          directories.contains(parentPath(path)), path, "has no parent directory in the file list");
      before = path;
      checkEntry(entry);
      if (entry.type() == Type.DIRECTORY) {
        directories.add(path);
      } else {
        files++;
      }
      bytes += entry.size();
      checkTotalsAreWithinLimits(path, files, directories.size() - 1, bytes);
    }
  }

  /**
   * Checks the running totals against the limits of a file set.
   *
   * @param path the entry that was counted last, for the error message
   */
  public static void checkTotalsAreWithinLimits(String path, int files, int directories, long bytes)
      throws FileSetRefusedException {
    if (files > MAX_FILES) {
      throw limitExceededException(String.format(Locale.ROOT, "%,d files", MAX_FILES), path);
    }
    if (directories > MAX_DIRECTORIES) {
      throw limitExceededException(
          String.format(Locale.ROOT, "%,d directories", MAX_DIRECTORIES), path);
    }
    if (bytes > MAX_TOTAL_BYTES) {
      throw limitExceededException(MAX_TOTAL_BYTES / MIB + " MiB", path);
    }
  }

  private static FileSetRefusedException limitExceededException(String limit, String path) {
    return new FileSetRefusedException(
        RefusalReason.BOUND,
        "the file set exceeds its limit of "
            + limit
            + ". "
            + SIZE_ADVICE
            + ". Counting stopped at "
            + path);
  }

  /** Checks that a path is relative, printable, within the limits, and free of reserved names. */
  public static void checkPath(String path) throws FileSetRefusedException {
    if (exceedsUtf8Length(path, MAX_PATH_BYTES)) {
      throw new FileSetRefusedException(
          RefusalReason.BOUND,
          path.substring(0, 60)
              + "... exceeds the path length limit of "
              + MAX_PATH_BYTES
              + " bytes");
    }
    requireSafe(isPrintable(path), path, "is empty or contains a control character");
    String[] parts = path.split("/", -1);
    if (parts.length > MAX_DEPTH) {
      throw new FileSetRefusedException(
          RefusalReason.BOUND, path + " exceeds the limit of " + MAX_DEPTH + " directory levels");
    }
    for (String part : parts) {
      requireSafe(
          !part.isEmpty() && !part.equals(".") && !part.equals(".."),
          path,
          "must be a relative path without empty, . or .. components");
      requireSafe(
          !part.equals(METADATA_DIRECTORY), path, "uses a name that is reserved for ssyncd");
    }
  }

  /** Checks the attributes of one entry, but not its path. */
  public static void checkEntry(TreeEntry entry) throws FileSetRefusedException {
    String path = entry.path();
    boolean file = entry.type() == Type.FILE;
    requireSafe(
        (entry.mode() & ~PERMISSIONS) == 0,
        path,
        "has mode bits other than read, write and execute");
    requireSafe(
        isValidAccountName(entry.owner()) && isValidAccountName(entry.group()),
        path,
        "has an invalid owner or group name");
    requireSafe(
        file == (entry.hash() != null),
        path,
        "must have a content hash if and only if it is a regular file");
    requireSafe(file ? entry.size() >= 0 : entry.size() == 0, path, "has an invalid size");
    String target = entry.target();
    requireSafe(
        (entry.type() == Type.LINK) == (target != null),
        path,
        "must have a link target if and only if it is a symbolic link");
    requireSafe(
        target == null || isPrintable(target),
        path,
        "has a link target that is empty or contains a control character");
    checkSize(path, entry.size());
    if (target != null && exceedsUtf8Length(target, MAX_PATH_BYTES)) {
      throw new FileSetRefusedException(
          RefusalReason.BOUND, path + " is a symbolic link whose target is too long");
    }
  }

  public static void checkSize(String path, long size) throws FileSetRefusedException {
    if (size > MAX_FILE_BYTES) {
      throw new FileSetRefusedException(
          RefusalReason.BOUND,
          path
              + " exceeds the limit of "
              + MAX_FILE_BYTES / MIB
              + " MiB for a file. "
              + SIZE_ADVICE);
    }
  }

  /**
   * Checks that no symbolic link points outside the file set.
   *
   * @param root the absolute path of the file set's directory
   */
  public static void checkSymlinksStayInsideFileSet(List<TreeEntry> entries, String root)
      throws FileSetRefusedException {
    for (TreeEntry entry : entries) {
      String target = entry.target();
      if (target != null && linkEscapesRoot(root, entry.path(), target)) {
        throw new FileSetRefusedException(
            RefusalReason.UNSAFE,
            entry.path()
                + " links to "
                + target
                + ", which is outside the file set. Remove or exclude the link");
      }
    }
  }

  /**
   * Returns whether a symbolic link may point outside the file set. A target such as {@code a/../b}
   * always counts as outside, because {@code a} may itself be a link.
   *
   * @param root the absolute path of the file set's directory, with which absolute targets must
   *     start
   */
  public static boolean linkEscapesRoot(String root, String linkPath, String target) {
    String rest = target;
    int up = linkPath.split("/", -1).length - 1;
    if (target.startsWith("/")) {
      if (!target.equals(root) && !target.startsWith(root + "/")) {
        return true;
      }
      rest = target.substring(root.length());
      up = 0;
    }
    boolean named = false;
    for (String part : rest.split("/", -1)) {
      if (part.equals("..")) {
        up--;
        if (named || up < 0) {
          return true;
        }
      } else {
        named |= !part.isEmpty() && !part.equals(".");
      }
    }
    return false;
  }

  /** Returns the path of the parent directory, or an empty string for a top-level entry. */
  public static String parentPath(String path) {
    return path.substring(0, Math.max(0, path.lastIndexOf('/')));
  }

  private static boolean isValidAccountName(String name) {
    return isPrintable(name) && !exceedsUtf8Length(name, MAX_NAME_BYTES);
  }

  private static boolean isPrintable(String text) {
    for (int at = 0; at < text.length(); at++) {
      if (Character.isISOControl(text.charAt(at))) {
        return false;
      }
    }
    return !text.isEmpty();
  }

  /**
   * Returns whether the text's UTF-8 encoding is longer than {@code maxBytes}. A char needs at most
   * three bytes, so text of up to a third of that length passes without being encoded.
   */
  private static boolean exceedsUtf8Length(String text, int maxBytes) {
    return 3 * text.length() > maxBytes && Bytes.utf8(text).length() > maxBytes;
  }

  private static void requireSafe(boolean condition, String path, String problemDescription)
      throws FileSetRefusedException {
    if (!condition) {
      throw new FileSetRefusedException(
          RefusalReason.UNSAFE, replaceControlCharacters(path) + " " + problemDescription);
    }
  }

  private static String replaceControlCharacters(String path) {
    return path.isEmpty() ? "a path" : path.replaceAll("\\p{Cntrl}", "?");
  }
}
