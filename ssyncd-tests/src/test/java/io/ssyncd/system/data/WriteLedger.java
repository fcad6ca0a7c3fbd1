package io.ssyncd.system.data;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** Records each write whose fsync has returned, and checks where it ends up. Thread-safe. */
final class WriteLedger {
  /** One unique line of a file. The path is relative to the root of the dataset. */
  record Write(String path, String line) {
    @Override
    public String toString() {
      return path + ": " + line.split("\\.", 2)[0];
    }
  }

  /** Acknowledged since the last check. */
  private final Set<Write> unchecked = new LinkedHashSet<>();

  /** Found in the live set and in both copies. No later fault may roll these back. */
  private final Set<Write> replicated = new HashSet<>();

  /** Found only in preserved items, which have not been dropped yet. */
  private final Set<Write> preserved = new HashSet<>();

  private int liveCount;
  private int preservedCount;

  /** Every line of every file below a directory. */
  static Set<Write> read(Path root) throws IOException {
    Set<Write> writes = new HashSet<>();
    try (Stream<Path> all = Files.walk(root)) {
      for (Path file : all.filter(Files::isRegularFile).toList()) {
        String path = root.relativize(file).toString();
        Files.readString(file, StandardCharsets.ISO_8859_1)
            .lines()
            .filter(line -> !line.isEmpty())
            .forEach(line -> writes.add(new Write(path, line)));
      }
    }
    return writes;
  }

  synchronized void acknowledged(Write write) {
    unchecked.add(write);
  }

  /** The application has deleted this directory from the live set. */
  synchronized void deleted(String directory) {
    replicated.removeIf(write -> write.path().startsWith(directory + "/"));
  }

  /** The operator has dropped all preserved items. */
  synchronized void dropped() {
    preserved.clear();
  }

  /**
   * Checks all writes against a converged cluster. Generations do not count, because retention
   * prunes them.
   *
   * @param reported the contents of the preserved items that {@code status} reports
   * @param planned whether the unchecked writes have only met handovers with stopped writers
   */
  synchronized void check(Set<Write> live, Set<Write> reported, boolean planned) {
    assertThat(missing(replicated, live)).as("replicated writes that left the live set").isEmpty();
    assertThat(missing(missing(preserved, live), reported))
        .as("preserved writes that disappeared without a drop")
        .isEmpty();
    List<Write> notLive = missing(unchecked, live);
    assertThat(missing(notLive, reported))
        .as("fsynced writes that are neither live nor in a reported preserved item")
        .isEmpty();
    if (planned) {
      assertThat(notLive).as("writes that a planned handover left behind").isEmpty();
    }
    unchecked.forEach(write -> (live.contains(write) ? replicated : preserved).add(write));
    liveCount += unchecked.size() - notLive.size();
    preservedCount += notLive.size();
    unchecked.clear();
  }

  static List<Write> missing(Collection<Write> expected, Set<Write> found) {
    return expected.stream().filter(write -> !found.contains(write)).toList();
  }

  synchronized String summary() {
    return "%d fsynced writes: %d live, %d only preserved"
        .formatted(liveCount + preservedCount, liveCount, preservedCount);
  }
}
