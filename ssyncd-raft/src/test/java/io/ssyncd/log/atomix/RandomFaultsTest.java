package io.ssyncd.log.atomix;

import io.ssyncd.session.RandomRecords;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Runs random operations and faults, and checks the log's safety guarantees after each step. A
 * failure prints the seed and the command that replays the steps. Thread timing is not
 * reproducible.
 */
@Execution(ExecutionMode.CONCURRENT)
@Tag("raft")
class RandomFaultsTest {
  private static final int KEYS = 60;

  @TempDir Path directory;

  private static void run(Path directory, int members, int steps, long seed, String test)
      throws IOException {
    String replay =
        String.format(
            "mvn -B -ntp -pl ssyncd-raft -Dtest=RandomFaultsTest#%s -Dssyncd.groups=raft"
                + " -Dssyncd.seed=%d -Dssyncd.random.steps=%d test",
            test, seed, steps);
    try (RandomFaultRun run =
        new RandomFaultRun(
            directory, members, RandomRecords.withRepeatingKeys(KEYS, seed), replay)) {
      run.run(steps);
    }
  }

  private static int steps(int usual) {
    return Integer.getInteger("ssyncd.random.steps", usual);
  }

  @Test
  void invariantsHoldDuringShortRun() throws Exception {
    run(directory, 3, steps(600), RandomRecords.seedOfThisRun(), "invariantsHoldDuringShortRun");
  }

  @Test
  void invariantsHoldDuringLongRunWithThreeMembers() throws Exception {
    run(
        directory,
        3,
        steps(1500),
        RandomRecords.seedOfThisRun(),
        "invariantsHoldDuringLongRunWithThreeMembers");
  }

  @Test
  void invariantsHoldDuringLongRunWithFiveMembers() throws Exception {
    run(
        directory,
        5,
        steps(1500),
        RandomRecords.seedOfThisRun(),
        "invariantsHoldDuringLongRunWithFiveMembers");
  }

  /**
   * Repeats the run with consecutive seeds for {@code -Dssyncd.random.minutes} minutes (default
   * 30).
   */
  @Test
  @Tag("soak")
  void invariantsHoldDuringSoakRun() throws Exception {
    long end =
        System.nanoTime() + Duration.ofMinutes(Long.getLong("ssyncd.random.minutes", 30)).toNanos();
    long seed = RandomRecords.seedOfThisRun();
    for (int round = 0; System.nanoTime() < end; round++) {
      Path here = Files.createDirectory(directory.resolve("round" + round));
      boolean five = round % 3 == 2;
      run(
          here,
          five ? 5 : 3,
          steps(2000),
          seed + round,
          five
              ? "invariantsHoldDuringLongRunWithFiveMembers"
              : "invariantsHoldDuringLongRunWithThreeMembers");
    }
  }
}
