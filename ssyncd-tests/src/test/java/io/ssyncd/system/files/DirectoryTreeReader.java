package io.ssyncd.system.files;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Reads a directory tree without using ssyncd's own code, so that tests can compare trees
 * independently.
 */
final class DirectoryTreeReader {
  private DirectoryTreeReader() {}

  /**
   * Returns a map from each relative path to its link target, or to its type or content hash, mode,
   * owner and group. Skips {@code .ssyncd}.
   */
  static SortedMap<String, String> read(Path root) throws IOException {
    List<Path> all;
    try (Stream<Path> walk = Files.walk(root)) {
      all = walk.filter(path -> !path.equals(root)).toList();
    } catch (java.io.UncheckedIOException e) {
      return read(root); // An entry was deleted during the listing, so the listing is retried.
    }
    SortedMap<String, String> tree = new TreeMap<>();
    for (Path path : all) {
      String name = root.relativize(path).toString();
      if (!name.equals(".ssyncd") && !name.startsWith(".ssyncd/")) {
        try {
          tree.put(name, describeEntry(path));
        } catch (NoSuchFileException e) {
          tree.put(name, "gone");
        }
      }
    }
    return tree;
  }

  private static String describeEntry(Path path) throws IOException {
    PosixFileAttributes attributes =
        Files.readAttributes(path, PosixFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
    if (attributes.isSymbolicLink()) {
      return "-> " + Files.readSymbolicLink(path);
    }
    return (attributes.isDirectory() ? "directory " : hash(path) + " ")
        + PosixFilePermissions.toString(attributes.permissions())
        + " "
        + attributes.owner()
        + " "
        + attributes.group();
  }

  private static String hash(Path file) throws IOException {
    try {
      MessageDigest digest = MessageDigest.getInstance("SHA-256");
      return HexFormat.of().formatHex(digest.digest(Files.readAllBytes(file)));
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e);
    }
  }
}
