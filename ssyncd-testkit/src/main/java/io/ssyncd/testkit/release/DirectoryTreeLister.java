package io.ssyncd.testkit.release;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Base64;
import java.util.SortedMap;
import java.util.TreeMap;

/** Lists a tree of small files with their full contents, without using product code. */
public final class DirectoryTreeLister {
  private DirectoryTreeLister() {}

  /**
   * Maps each relative path to its type, mode, numeric owner and content (Base64), or to its link
   * target. The daemon's own {@code .ssyncd} directory is left out. The tree must not be changing.
   */
  public static SortedMap<String, String> describeFilesByPath(Path root) {
    SortedMap<String, String> listing = new TreeMap<>();
    try {
      addEntriesRecursively(root, root, listing);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return listing;
  }

  private static void addEntriesRecursively(
      Path root, Path directory, SortedMap<String, String> listing) throws IOException {
    try (DirectoryStream<Path> entries =
        Files.newDirectoryStream(directory, entry -> !entry.endsWith(".ssyncd"))) {
      for (Path entry : entries) {
        listing.put(root.relativize(entry).toString(), describeFile(entry));
        if (Files.isDirectory(entry, LinkOption.NOFOLLOW_LINKS)) {
          addEntriesRecursively(root, entry, listing);
        }
      }
    }
  }

  private static String describeFile(Path entry) throws IOException {
    PosixFileAttributes attributes =
        Files.readAttributes(entry, PosixFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
    if (attributes.isSymbolicLink()) {
      return "link " + Files.readSymbolicLink(entry);
    }
    String access =
        "%s %s:%s"
            .formatted(
                PosixFilePermissions.toString(attributes.permissions()),
                Files.getAttribute(entry, "unix:uid"),
                Files.getAttribute(entry, "unix:gid"));
    return attributes.isDirectory()
        ? "directory " + access
        : "file " + access + " " + Base64.getEncoder().encodeToString(Files.readAllBytes(entry));
  }
}
