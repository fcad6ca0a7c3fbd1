package io.ssyncd.system.files;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * Lists the regular files below directories, or their contents, for assertions that do not depend
 * on file names.
 */
final class DirectoryFileListing {
  private DirectoryFileListing() {}

  /** Returns the contents of all regular files below the directories. */
  static List<String> readAllContents(Path... directories) throws IOException {
    List<String> texts = new ArrayList<>();
    for (Path file : listRegularFiles(directories)) {
      texts.add(Files.readString(file, StandardCharsets.ISO_8859_1));
    }
    return texts;
  }

  /** Returns all regular files below the directories. */
  static List<Path> listRegularFiles(Path... directories) throws IOException {
    List<Path> all = new ArrayList<>();
    for (Path directory : directories) {
      try (Stream<Path> walk = Files.walk(directory)) {
        walk.filter(Files::isRegularFile).forEach(all::add);
      }
    }
    return all;
  }
}
