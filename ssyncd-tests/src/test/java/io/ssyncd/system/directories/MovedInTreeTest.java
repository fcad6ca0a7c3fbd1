package io.ssyncd.system.directories;

import static io.ssyncd.system.directories.SharedTrees.MEMBERS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves {@code -Dssyncd.files} files into a shared directory with one rename. {@code
 * -Dssyncd.maxLag.seconds} must be shorter than their replication takes, or else the test is
 * skipped.
 */
@Tag("directories")
@ExtendWith(ShowsLogsOnFailure.class)
class MovedInTreeTest {
  private static final Logger log = LoggerFactory.getLogger(MovedInTreeTest.class);
  private static final int FILES = Integer.getInteger("ssyncd.files", 10_000);
  private static final int MAX_LAG_SECONDS = Integer.getInteger("ssyncd.maxLag.seconds", 2);

  /** The default of {@code settle}. A change does not lag while it settles. */
  private static final Duration SETTLE = Duration.ofMillis(500);

  @TempDir Path dir;

  @Test
  @Timeout(value = 30, unit = TimeUnit.MINUTES)
  void statusFailsUntilAllMembersHaveAllFiles() throws Exception {
    try (SharedTrees trees = new SharedTrees(dir, "max-lag = " + MAX_LAG_SECONDS + " s")) {
      trees.cluster.start();
      for (int i = 0; i < FILES; i++) {
        Path directory = Files.createDirectories(dir.resolve("import/" + i / 100));
        Files.write(directory.resolve("file" + i), UploadFiles.contents(i, 200));
      }
      trees.awaitEqualTrees();
      Files.move(dir.resolve("import"), trees.root("lb1").resolve("import"));
      long moved = System.nanoTime();
      // The guarantee starts at this time. Until then, status may exit with 0.
      Thread.sleep(SETTLE.plusSeconds(MAX_LAG_SECONDS).toMillis());

      boolean lagged = missingFiles(trees) > 0;
      List<String> premature = new ArrayList<>();
      while (missingFiles(trees) > 0) {
        for (String member : MEMBERS) {
          long millis = Duration.ofNanos(System.nanoTime() - moved).toMillis();
          // Files only arrive, so those that are missing after the response were missing before it.
          int missing = trees.request(member, "status").exitCode() == 0 ? missingFiles(trees) : 0;
          if (missing > 0) {
            premature.add(
                "%s after %d ms, with %d copies missing".formatted(member, millis, missing));
          }
        }
        Thread.sleep(100);
      }
      log.info("{} files arrived in {}", FILES, Duration.ofNanos(System.nanoTime() - moved));
      assertThat(premature).as("the times when status exited with 0").isEmpty();
      trees.awaitEqualTrees();
      assumeTrue(lagged, "all files arrived within max-lag");
    }
  }

  /** Reads only names, so that few files arrive during the count. */
  private static int missingFiles(SharedTrees trees) {
    int missing = 0;
    for (String member : List.of("lb2", "lb3")) {
      Path top = trees.root(member).resolve("import");
      missing +=
          FILES
              - UploadFiles.names(top).stream()
                  .mapToInt(name -> UploadFiles.names(top.resolve(name)).size())
                  .sum();
    }
    return missing;
  }
}
