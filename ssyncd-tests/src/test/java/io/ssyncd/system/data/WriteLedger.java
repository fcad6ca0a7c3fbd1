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

/**
 * Records each application write whose fsync has returned, and asserts that the dataset does not
 * lose it. Thread-safe.
 */
final class WriteLedger {
  /** One unique line of a file. The path is relative to the root of the dataset. */
  record Write(String path, String line) {
    @Override
    public String toString() {
      return path + ": " + line.split("\\.", 2)[0];
    }
  }

  /** Writes whose fsync has returned since the last call of {@link #assertNoWriteLost}. */
  private final Set<Write> unchecked = new LinkedHashSet<>();

  /**
   * Writes that were found in the leader's dataset and in both replicas. No later fault may roll
   * them back.
   */
  private final Set<Write> replicated = new HashSet<>();

  /**
   * Writes that were found only in preserved dataset copies that the operator has not deleted yet.
   */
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

  synchronized void recordWrite(Write write) {
    unchecked.add(write);
  }

  /**
   * Records that the application has deleted a directory, so the writes below it are no longer
   * expected.
   */
  synchronized void recordDirectoryDeletion(String directory) {
    replicated.removeIf(write -> write.path().startsWith(directory + "/"));
  }

  /**
   * Records that the operator has deleted all preserved dataset copies, so their writes are no
   * longer expected.
   */
  synchronized void recordPreservedCopiesDropped() {
    preserved.clear();
  }

  /**
   * Asserts that a converged cluster has lost no recorded write. A write that exists only in an old
   * snapshot counts as lost, because retention prunes snapshots.
   *
   * @param reported the contents of the preserved dataset copies that {@code status} reports
   * @param planned whether the only faults since the last call were handovers with the application
   *     stopped
   */
  synchronized void assertNoWriteLost(Set<Write> live, Set<Write> reported, boolean planned) {
    assertThat(findMissing(replicated, live))
        .as("replicated writes that left the live set")
        .isEmpty();
    assertThat(findMissing(findMissing(preserved, live), reported))
        .as("preserved writes that disappeared without a drop")
        .isEmpty();
    List<Write> notLive = findMissing(unchecked, live);
    assertThat(findMissing(notLive, reported))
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

  static List<Write> findMissing(Collection<Write> expected, Set<Write> found) {
    return expected.stream().filter(write -> !found.contains(write)).toList();
  }

  synchronized String summary() {
    return "%d fsynced writes: %d live, %d only preserved"
        .formatted(liveCount + preservedCount, liveCount, preservedCount);
  }
}
