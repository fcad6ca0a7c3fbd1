package io.ssyncd.daemon.directories;

import io.ssyncd.log.file.OwnFiles;
import java.nio.file.Files;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.sqlite.SQLiteJDBCLoader;

/**
 * Loads SQLite's native library from the directory that the other native libraries use. The driver
 * deletes its unpacked copy only when the JVM exits normally, so each crash would leave 1 MB
 * behind. This class deletes the copy as soon as it is loaded.
 */
final class SqliteLibrary {
  private static final Logger log = LoggerFactory.getLogger(SqliteLibrary.class);
  private static final String DIRECTORY = "org.sqlite.tmpdir";

  private SqliteLibrary() {}

  /** Only logs a failure, because the daemon can still replicate everything else. */
  static synchronized void load() {
    String parent =
        System.getProperty(
            DIRECTORY,
            System.getProperty("jffi.extract.dir", System.getProperty("java.io.tmpdir")));
    try {
      Path directory = Files.createTempDirectory(Path.of(parent), "ssyncd-sqlite");
      try {
        System.setProperty(DIRECTORY, directory.toString());
        SQLiteJDBCLoader.initialize();
      } finally {
        OwnFiles.deleteRecursively(directory);
      }
    } catch (Exception | LinkageError e) {
      log.error(
          "Cannot load SQLite's native library, so shared directories are not replicated. The"
              + " library is unpacked into {}, which must be writable and not mounted noexec. To"
              + " use another directory, add -Djffi.extract.dir=DIR to SSYNCD_JAVA_OPTS. Cause: {}",
          parent,
          e.toString());
    } finally {
      System.setProperty(DIRECTORY, parent);
    }
  }
}
