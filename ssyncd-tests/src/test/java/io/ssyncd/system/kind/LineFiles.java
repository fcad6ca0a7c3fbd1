package io.ssyncd.system.kind;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/** Reads and writes a directory of text files whose lines have the form {@code KEY VALUE}. */
record LineFiles(Path directory) {
  /** Returns the keys and values from all files in the directory. */
  SortedMap<OpaqueKey, Bytes> read() throws IOException {
    SortedMap<OpaqueKey, Bytes> lines = new TreeMap<>();
    try (Stream<Path> files = Files.list(directory)) {
      for (Path file : files.filter(each -> !each.toString().endsWith(".part")).toList()) {
        lines.putAll(read(new Scope(Kind.CUSTOM, file.getFileName().toString())));
      }
    }
    return lines;
  }

  /**
   * Returns the keys and values from the file named after the scope, or an empty map if that file
   * is missing.
   */
  SortedMap<OpaqueKey, Bytes> read(Scope scope) throws IOException {
    SortedMap<OpaqueKey, Bytes> lines = new TreeMap<>();
    Path file = directory.resolve(scope.name());
    for (String line : Files.exists(file) ? Files.readAllLines(file) : List.<String>of()) {
      String[] parts = line.split(" ", 2);
      lines.put(new OpaqueKey(scope, Bytes.utf8(parts[0])), Bytes.utf8(parts[1]));
    }
    return lines;
  }

  void write(Scope scope, Map<OpaqueKey, Bytes> lines) throws IOException {
    List<String> text = new ArrayList<>();
    lines.forEach((key, value) -> text.add(key.key().latin1() + " " + value.latin1()));
    Path part = Files.write(directory.resolve(scope.name() + ".part"), text);
    Files.move(part, directory.resolve(scope.name()), StandardCopyOption.ATOMIC_MOVE);
  }
}
