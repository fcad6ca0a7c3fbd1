package io.ssyncd.files.tree;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Reads the mounts above and below a directory from {@code /proc/self/mountinfo}. Files cannot be
 * renamed across a mount point, even within one file system.
 */
public final class FileSetMountTable {
  private static final Path MOUNTINFO = Path.of("/proc/self/mountinfo");
  private static final Pattern OCTAL = Pattern.compile("\\\\([0-7]{3})");
  private static final int SOURCE = 3;
  private static final int MOUNT_POINT = 4;

  private FileSetMountTable() {}

  /**
   * Returns the mount points below a directory, as relative paths.
   *
   * @param directory a path without symbolic links
   */
  public static Set<String> mountPointsBelow(Path directory) throws IOException {
    String above = directory + "/";
    return readMountInfo()
        .map(mount -> unescape(mount[MOUNT_POINT]))
        .filter(point -> point.startsWith(above))
        .map(point -> point.substring(above.length()))
        .collect(Collectors.toUnmodifiableSet());
  }

  /**
   * Returns the "root" field of mountinfo for each mount at or above a directory. That field names
   * the part of the file system that is mounted: {@code /} for the entire file system, or a
   * subdirectory for a bind mount of that subdirectory.
   *
   * @param directory a path without symbolic links
   */
  static List<String> sourcePathsOfEnclosingMounts(Path directory) throws IOException {
    return readMountInfo()
        .filter(mount -> (directory + "/").startsWith(unescape(mount[MOUNT_POINT]) + "/"))
        .map(mount -> mount[SOURCE])
        .toList();
  }

  private static Stream<String[]> readMountInfo() throws IOException {
    return new String(Files.readAllBytes(MOUNTINFO), StandardCharsets.UTF_8)
        .lines()
        .map(line -> line.split(" ", -1));
  }

  /** Decodes the octal escapes that mountinfo uses for spaces, tabs, newlines and backslashes. */
  private static String unescape(String point) {
    return OCTAL
        .matcher(point)
        .replaceAll(
            found ->
                Matcher.quoteReplacement(Character.toString(Integer.parseInt(found.group(1), 8))));
  }
}
