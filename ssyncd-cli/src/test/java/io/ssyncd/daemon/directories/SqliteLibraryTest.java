package io.ssyncd.daemon.directories;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import org.junit.jupiter.api.Test;

class SqliteLibraryTest {
  @Test
  void leavesNoFileThatACrashCouldLeaveBehind() throws Exception {
    SqliteLibrary.load();
    try (Connection connection = DriverManager.getConnection("jdbc:sqlite::memory:")) {
      assertThat(connection.isValid(0)).isTrue();
    }
    assertThat(Files.readAllLines(Path.of("/proc/self/maps")))
        .filteredOn(line -> line.contains("libsqlitejdbc"))
        .isNotEmpty()
        .allMatch(line -> line.endsWith("(deleted)"));
  }
}
