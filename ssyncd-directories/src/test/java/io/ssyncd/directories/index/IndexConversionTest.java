package io.ssyncd.directories.index;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.directories.index.DirectoryIndex.Variable;
import io.ssyncd.directories.index.EntryTable.Row;
import io.ssyncd.directories.index.IntentTable.Action;
import io.ssyncd.directories.index.IntentTable.Intent;
import io.ssyncd.directories.merge.Version;
import io.ssyncd.testkit.ExternalCommand;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Converts the recorded indexes of earlier releases, and interrupts the conversion. */
class IndexConversionTest {
  /** Less than a frame of SQLite's log, so that a crash is tried inside each frame. */
  private static final int CUT_BYTES = 3_000;

  @TempDir Path dir;

  private record State(List<Row> rows, List<Intent> intents, List<Long> variables) {}

  @Test
  void convertsAnIndexOf120DespiteACrashAtAnyPoint() throws IOException {
    State converted = convertWithCrashes(unpack("1.2.0"));

    assertThat(converted.rows).extracting(Row::path).contains("img/kept", "img/deleted", "link");
    try (DirectoryIndex index = new DirectoryIndex(unpack("1.2.0"))) {
      assertThat(index.get(Variable.STOP_UNKNOWN)).isOne();
      assertThat(index.get(Variable.CAUGHT_UP)).isPositive().isEqualTo(index.get(Variable.CHANGED));
    }
  }

  @Test
  void convertsAnIndexOf130WithUnfinishedIntentsDespiteACrashAtAnyPoint() throws IOException {
    Path file = unpack("1.3.0");
    List<Intent> whole = storeIntentsAs130Did(file);

    assertThat(convertWithCrashes(file).intents).isEqualTo(whole);
    try (DirectoryIndex index = new DirectoryIndex(file)) {
      assertThat(index.get(Variable.STOP_UNKNOWN)).isZero();
      assertThat(index.get(Variable.MARKER_CREATED)).isPositive();
    }
  }

  /**
   * Leaves the index as a member did that had not yet heard from all peers, and crashed during an
   * installation. Returns the whole intents.
   */
  private static List<Intent> storeIntentsAs130Did(Path file) throws IOException {
    Version whole;
    Version plain;
    try (DirectoryIndex index = new DirectoryIndex(file)) {
      whole = index.entries.get("img/kept").version();
      plain =
          new Version(whole.origin(), whole.content(), whole.dot(), whole.history(), whole.seen());
      assertThat(plain).isNotEqualTo(whole);
    }
    try (Database db = new Database(file)) {
      IntentTable intents = new IntentTable(db);
      intents.add(List.of(intent(2, whole)));
      db.update("INSERT INTO extended_intent SELECT batch FROM intent");
      intents.clear();
      intents.add(List.of(intent(2, plain)));
      intents.add(List.of(intent(1, plain)));
      db.update("DELETE FROM variable WHERE CAST(name AS TEXT) IN ('UPGRADED', 'ACLS')");
      db.commit();
    }
    return List.of(intent(2, whole), intent(1, plain));
  }

  private static Intent intent(long id, Version version) {
    return new Intent(id, "file" + id, version, Action.SET_ATTRIBUTES, "", 0, null, 0, null, 0);
  }

  /**
   * Returns the converted state, after checking that each prefix of the written log leads to it.
   */
  private State convertWithCrashes(Path file) throws IOException {
    byte[] original = Files.readAllBytes(file);
    byte[] log;
    State converted;
    try (DirectoryIndex index = new DirectoryIndex(file)) {
      index.skipSequenceNumbers(new Random(1));
      index.commit();
      log = Files.readAllBytes(Path.of(file + "-wal"));
      converted = stateOf(index);
    }
    Set<Long> starts = new HashSet<>();
    for (int cut = 0; cut < log.length + CUT_BYTES; cut += CUT_BYTES) {
      Path crashed = Files.write(dir.resolve("crashed" + cut), original);
      Files.write(Path.of(crashed + "-wal"), Arrays.copyOf(log, Math.min(cut, log.length)));
      try (DirectoryIndex index = new DirectoryIndex(crashed)) {
        assertThat(stateOf(index)).as("after %d bytes", cut).isEqualTo(converted);
        starts.add(index.get(Variable.STARTS));
      }
    }
    assertThat(starts).as("crashes before and after the commit").hasSize(2);
    try (Database db = new Database(file)) {
      Variables stored = new Variables(db);
      assertThat(List.of(stored.get(Variable.UPGRADED), stored.get(Variable.ACLS)))
          .as("the flags that release 1.3.0 needs after a downgrade")
          .containsOnly(1L);
      assertThat(stored.get(Variable.STARTS)).isEqualTo(db.number("SELECT count(*) FROM gap"));
    }
    return converted;
  }

  private static State stateOf(DirectoryIndex index) {
    return new State(
        index.entries.after(0, 100),
        index.intents.all(),
        Stream.of(Variable.values())
            .filter(each -> each != Variable.SEQUENCE && each != Variable.STARTS)
            .map(index::get)
            .toList());
  }

  private Path unpack(String release) throws IOException {
    Path to = Files.createTempDirectory(dir, release);
    String archive = "src/test/resources/released/" + release + "/directory.tgz";
    ExternalCommand.run(List.of("tar", "-xzf", archive, "-C", to.toString())).assertSuccess();
    try (Stream<Path> files = Files.walk(to)) {
      return files.filter(each -> each.endsWith("uploads.db")).sorted().findFirst().orElseThrow();
    }
  }
}
