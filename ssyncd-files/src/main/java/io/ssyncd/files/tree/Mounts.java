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
 * What is mounted around a directory, as {@code man 5 proc} tells this process. Nothing is renamed
 * into it or out of it, also where it is the same file system.
 */
final class Mounts {
  private static final Path TABLE = Path.of("/proc/self/mountinfo");
  private static final Pattern OCTAL = Pattern.compile("\\\\([0-7]{3})");
  private static final int SOURCE = 3;
  private static final int MOUNT_POINT = 4;

  private Mounts() {}

  /**
   * The paths of mount points, from the directory on.
   *
   * @param directory without links
   */
  static Set<String> below(Path directory) throws IOException {
    String above = directory + "/";
    return all()
        .map(mount -> plain(mount[MOUNT_POINT]))
        .filter(point -> point.startsWith(above))
        .map(point -> point.substring(above.length()))
        .collect(Collectors.toUnmodifiableSet());
  }

  /**
   * Which directories are mounted at one, and above it.
   *
   * @param directory without links
   */
  static List<String> above(Path directory) throws IOException {
    return all()
        .filter(mount -> (directory + "/").startsWith(plain(mount[MOUNT_POINT]) + "/"))
        .map(mount -> mount[SOURCE])
        .toList();
  }

  private static Stream<String[]> all() throws IOException {
    return new String(Files.readAllBytes(TABLE), StandardCharsets.UTF_8)
        .lines()
        .map(line -> line.split(" ", -1));
  }

  /** Blanks, tabs, newlines and backslashes are written as octal numbers. */
  private static String plain(String point) {
    return OCTAL
        .matcher(point)
        .replaceAll(
            found ->
                Matcher.quoteReplacement(Character.toString(Integer.parseInt(found.group(1), 8))));
  }
}
