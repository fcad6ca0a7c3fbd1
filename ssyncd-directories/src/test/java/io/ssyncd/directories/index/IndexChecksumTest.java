package io.ssyncd.directories.index;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.directories.index.DirectoryIndex.Cursor;
import io.ssyncd.directories.index.DirectoryIndex.Variable;
import io.ssyncd.directories.index.EntryTable.Row;
import io.ssyncd.directories.index.PendingTable.Offer;
import io.ssyncd.log.io.DataEncoder;
import io.ssyncd.testkit.ExternalCommand;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class IndexChecksumTest {
  @TempDir Path dir;
  private Path file;

  /** Converts a recorded index two rows at a time, and loses every other batch in a crash. */
  private List<Row> convert(String release) throws IOException {
    String archive = "src/test/resources/released/" + release + "/directory.tgz";
    ExternalCommand.run(List.of("tar", "-xzf", archive, "-C", dir.toString())).assertSuccess();
    file = dir.resolve("a/data/uploads.db");
    List<Row> rows = rows();
    for (boolean more = true; more; ) {
      try (DirectoryIndex index = new DirectoryIndex(file)) {
        index.skipSequenceNumbers(new Random(1));
        more = index.entries.addChecksums(2);
        index.setCursor("b", new Cursor(1, 2));
        index.pending.put(new Offer("b", 1, "new", rows.get(0).version(), 0, 0), false, 0, null);
        index.commit();
        index.entries.addChecksums(2);
      }
    }
    return rows;
  }

  private List<Row> rows() throws IOException {
    try (DirectoryIndex index = new DirectoryIndex(file)) {
      index.pending.versionsOf("new");
      index.pending.versionsOf("few");
      return index.entries.after(0, 100);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"1.2.0", "1.3.0"})
  void theConversionKeepsAllRowsDespiteCrashes(String release) throws IOException {
    List<Row> before = convert(release);

    assertThat(rows()).hasSizeGreaterThan(4).isEqualTo(before);
    try (DirectoryIndex index = new DirectoryIndex(file)) {
      assertThat(index.get(Variable.CHECKSUMS)).isEqualTo(before.get(before.size() - 1).sequence());
    }
  }

  @Test
  void detectsEveryFlippedBitOfAVersion() throws IOException {
    for (Row row : convert("1.3.0")) {
      byte[] value = VersionColumn.encode(row.path(), row.sequence(), row.version());
      for (int bit = 0; bit < value.length * Byte.SIZE; bit++) {
        byte[] damaged = value.clone();
        damaged[bit / Byte.SIZE] ^= (byte) (1 << (bit % Byte.SIZE));
        assertThatIOException()
            .isThrownBy(() -> VersionColumn.decode(row.path(), row.sequence(), damaged, true));
      }
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "UPDATE entry SET name = CAST('lank' AS BLOB) WHERE name = CAST('link' AS BLOB)",
        "UPDATE entry SET version = substr(version, 1, length(version) - 4)",
        "UPDATE pending SET path = CAST('few' AS BLOB) WHERE path = CAST('new' AS BLOB)",
        "UPDATE variable SET value = value - 1 WHERE name = CAST('SEQUENCE' AS BLOB)",
        "UPDATE peer SET cursor = cursor + 1"
      })
  void damageMakesTheMemberRebuildTheIndex(String damage) throws IOException {
    convert("1.3.0");
    try (Database db = new Database(file)) {
      assertThat(db.update(damage)).isPositive();
      db.commit();
    }
    assertThatThrownBy(this::rows)
        .isInstanceOfSatisfying(IndexException.class, e -> assertThat(e.isCorruption()).isTrue());
  }

  @Test
  void acceptsWhatRelease130WritesAfterADowngrade() throws IOException {
    Row row = convert("1.3.0").get(0);
    try (Database db = new Database(file)) {
      Variables variables = new Variables(db);
      long sequence = variables.add(Variable.SEQUENCE, 10);
      variables.add(Variable.STARTS, 1);
      variables.save();
      db.update("INSERT INTO gap VALUES(?, ?)", sequence - 10, sequence - 1);
      db.update(
          "UPDATE entry SET seq = ?, version = ? WHERE seq = ?",
          sequence,
          DataEncoder.encode(row.version()::writeTo),
          row.sequence());
      db.commit();
    }
    try (DirectoryIndex index = new DirectoryIndex(file)) {
      assertThat(index.entries.addChecksums(100)).isFalse();
      assertThat(index.entries.get(row.path()).version()).isEqualTo(row.version());
      assertThat(index.get(Variable.CHECKSUMS)).isEqualTo(index.get(Variable.SEQUENCE));
    }
  }
}
