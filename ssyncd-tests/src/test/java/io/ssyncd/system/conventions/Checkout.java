package io.ssyncd.system.conventions;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/** The source tree in which the tests run. */
final class Checkout {
  static final Path TOP = Path.of("").toAbsolutePath().getParent();

  private Checkout() {}

  /** Returns the text of every module's Java test sources, by their paths below {@link #TOP}. */
  static Map<Path, String> testSources() throws IOException {
    List<Path> roots;
    try (Stream<Path> modules = Files.list(TOP)) {
      roots =
          modules
              .map(module -> module.resolve("src/test/java"))
              .filter(Files::isDirectory)
              .toList();
    }
    Map<Path, String> sources = new TreeMap<>();
    for (Path root : roots) {
      try (Stream<Path> files = Files.walk(root)) {
        for (Path file : files.filter(each -> each.toString().endsWith(".java")).toList()) {
          sources.put(TOP.relativize(file), Files.readString(file));
        }
      }
    }
    return sources;
  }

  static String className(Path source) {
    return source.getFileName().toString().replace(".java", "");
  }
}
