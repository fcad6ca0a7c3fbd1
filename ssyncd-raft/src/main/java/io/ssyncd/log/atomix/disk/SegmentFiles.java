package io.ssyncd.log.atomix.disk;

import java.io.IOException;
import java.nio.channels.ClosedChannelException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.NavigableMap;
import java.util.TreeMap;

/** Locates the numbered log segment files in a directory. */
public final class SegmentFiles {
  private static final String SUFFIX = ".log";

  private SegmentFiles() {}

  /**
   * Returns the segment files, sorted by segment number.
   *
   * @param prefix the prefix of the file names, which have the form {@code prefix-NUMBER.log}
   */
  public static NavigableMap<Long, Path> list(Path directory, String prefix) throws IOException {
    NavigableMap<Long, Path> files = new TreeMap<>();
    String namePrefix = prefix + "-";
    try (DirectoryStream<Path> all =
        Files.newDirectoryStream(directory, namePrefix + "*" + SUFFIX)) {
      for (Path file : all) {
        String name = String.valueOf(file.getFileName());
        String number = name.substring(namePrefix.length(), name.length() - SUFFIX.length());
        if (number.matches("\\d{1,18}")) {
          files.put(Long.valueOf(number), file);
        }
      }
    }
    return files;
  }

  /** Returns the path of the segment with this number. The file need not exist. */
  public static Path segmentPath(Path directory, String prefix, long number) {
    return directory.resolve(prefix + "-" + number + SUFFIX);
  }

  /** Returns false if a read failed only because it was interrupted or lacked a file descriptor. */
  public static boolean indicatesDamage(IOException failure) {
    return !(failure instanceof ClosedChannelException)
        && !failure.toString().contains("Too many open files");
  }
}
