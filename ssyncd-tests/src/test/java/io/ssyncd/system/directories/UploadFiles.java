package io.ssyncd.system.directories;

import java.io.File;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.zip.CRC32;

/** Files that start with a unique ID and end with a checksum, so that each can be judged alone. */
final class UploadFiles {
  /** The ID of a file that is partial or damaged. */
  static final long DAMAGED = -1;

  private UploadFiles() {}

  static byte[] contents(long id, int size) {
    byte[] bytes = new byte[size];
    new SplittableRandom(id).nextBytes(bytes);
    ByteBuffer buffer = ByteBuffer.wrap(bytes).putLong(id);
    buffer.putLong(size - Long.BYTES, checksum(bytes));
    return bytes;
  }

  static long idOf(byte[] bytes) {
    ByteBuffer buffer = ByteBuffer.wrap(bytes);
    return bytes.length >= 2 * Long.BYTES
            && buffer.getLong(bytes.length - Long.BYTES) == checksum(bytes)
        ? buffer.getLong(0)
        : DAMAGED;
  }

  static long idOf(Path file) throws IOException {
    return idOf(Files.readAllBytes(file));
  }

  private static long checksum(byte[] bytes) {
    CRC32 crc = new CRC32();
    crc.update(bytes, 0, bytes.length - Long.BYTES);
    return crc.getValue();
  }

  /**
   * Lists the entries below a directory, parents first. Skips {@code .ssyncd} and what vanishes.
   */
  static List<Path> list(Path directory) {
    List<Path> entries = new ArrayList<>();
    File[] children =
        Files.isDirectory(directory, LinkOption.NOFOLLOW_LINKS)
            ? directory.toFile().listFiles((parent, name) -> !name.equals(".ssyncd"))
            : null;
    if (children != null) {
      Arrays.sort(children);
      for (File child : children) {
        entries.add(child.toPath());
        entries.addAll(list(child.toPath()));
      }
    }
    return entries;
  }

  static List<Path> listFiles(Path directory) {
    return list(directory).stream().filter(UploadFiles::isFile).toList();
  }

  static List<String> names(Path directory) {
    String[] names = directory.toFile().list();
    return names == null ? List.of() : List.of(names);
  }

  static boolean isFile(Path path) {
    return Files.isRegularFile(path, LinkOption.NOFOLLOW_LINKS);
  }

  /** Describes everything that is replicated about each entry of a tree. */
  static SortedMap<String, String> describe(Path root) throws IOException {
    SortedMap<String, String> tree = new TreeMap<>();
    for (Path entry : list(root)) {
      Map<String, Object> stat =
          Files.readAttributes(
              entry, "unix:mode,uid,gid,lastModifiedTime", LinkOption.NOFOLLOW_LINKS);
      String text =
          "%o %s:%s".formatted((Integer) stat.get("mode"), stat.get("uid"), stat.get("gid"));
      if (Files.isSymbolicLink(entry)) {
        text += " -> " + Files.readSymbolicLink(entry);
      } else if (isFile(entry)) {
        text += " " + stat.get("lastModifiedTime") + " upload " + idOf(entry);
      }
      tree.put(root.relativize(entry).toString(), text);
    }
    return tree;
  }
}
