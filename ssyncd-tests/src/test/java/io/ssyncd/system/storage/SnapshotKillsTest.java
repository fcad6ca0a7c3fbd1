package io.ssyncd.system.storage;

import static java.util.concurrent.CompletableFuture.supplyAsync;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Kills a daemon while {@code ssyncdctl snapshot} saves or restores. A partial file must never
 * replace a valid file, and the replicated state must never be left empty.
 */
@Tag("cluster")
@ExtendWith(ShowsLogsOnFailure.class)
class SnapshotKillsTest {
  private static final Logger log = LoggerFactory.getLogger(SnapshotKillsTest.class);
  private static final long SEED = Long.getLong("ssyncd.seed", System.nanoTime());
  private static final int SESSIONS = 50_000;
  private static final int KILLS = 4;

  @TempDir static Path dir;
  private static DaemonCluster cluster;
  private final SplittableRandom random = new SplittableRandom(SEED);

  @BeforeAll
  static void start() {
    log.info("seed {}", SEED);
    cluster = ClusterSpec.inDirectory(dir).addFarm("f1", Farms.LONG_TTL).build();
    TestClusterMember leader = cluster.startPounds().start().awaitLeader();
    for (int held = 10_000; held <= SESSIONS; held += 10_000) {
      leader.pound("f1").simulateClientRequests("upto-" + held + "-", 10_000);
      cluster.awaitSessionCount("f1", held);
    }
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  /**
   * Asserts that a saved snapshot is complete by restoring it. The cluster already holds the same
   * sessions, so its state does not change.
   */
  private static void assertRestorable(Path file) {
    TestClusterMember by = cluster.followers().get(0);
    assertThat(by.runCtl("snapshot", "restore", file.toString()).assertSuccess().stderr())
        .contains("restored " + SESSIONS + " HTTP sessions");
    cluster.awaitLeader();
    cluster.awaitSessionCount("f1", SESSIONS);
  }

  /**
   * Runs an {@code ssyncdctl} command and kills the member's daemon up to 20 ms, chosen at random,
   * after {@code begun} becomes true.
   *
   * @return whether the kill interrupted the command
   */
  private boolean killDuringCommand(
      TestClusterMember member, BooleanSupplier begun, String... words) {
    CompletableFuture<ExternalCommand.ExitCodeAndOutput> command =
        supplyAsync(() -> member.runCtl(words));
    cluster.awaitThat("it begins, or is done", () -> command.isDone() || begun.getAsBoolean());
    long end = System.nanoTime() + random.nextInt(20) * 1_000_000L;
    while (System.nanoTime() - end < 0 && !command.isDone()) {
      Thread.onSpinWait();
    }
    member.kill();
    ExternalCommand.ExitCodeAndOutput result = command.join();
    log.info("{} killed meanwhile: exit {}: {}", member.name(), result.exitCode(), result.stderr());
    return result.exitCode() != 0;
  }

  private static boolean hasPartialFile(Path target) {
    String name = target.getFileName().toString();
    try (Stream<Path> files = Files.list(dir)) {
      return files
          .map(file -> file.getFileName().toString())
          .anyMatch(file -> file.contains(name) && file.endsWith(".part"));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void interruptedSnapshotSaveLeavesTheOldFileOrACompleteNewOne() {
    Path existingFile = dir.resolve("kept.saved");
    cluster.followers().get(0).runCtl("snapshot", "save", existingFile.toString()).assertSuccess();
    int interruptedCount = 0;
    for (int kill = 1; kill <= KILLS; kill++) {
      TestClusterMember by = cluster.followers().get(0);
      Path fresh = dir.resolve("fresh" + kill + ".saved");
      Path target = kill % 2 == 0 ? existingFile : fresh;
      interruptedCount +=
          killDuringCommand(
                  by,
                  () -> hasPartialFile(target),
                  "snapshot",
                  "save",
                  "--force",
                  target.toString())
              ? 1
              : 0;
      by.start();
      cluster.awaitSessionCount("f1", SESSIONS);
      assertThat(existingFile).exists();
      if (Files.exists(target)) {
        assertRestorable(target);
      }
    }
    assertThat(interruptedCount).as("saves that were broken off").isPositive();
  }

  @Test
  void interruptedSnapshotRestoreAppliesFullyOrNotAtAll() {
    Path file = dir.resolve("restored.saved");
    cluster.followers().get(1).runCtl("snapshot", "save", file.toString()).assertSuccess();
    int interruptedCount = 0;
    for (int kill = 1; kill <= KILLS; kill++) {
      TestClusterMember by = kill % 2 == 0 ? cluster.awaitLeader() : cluster.followers().get(0);
      TestClusterMember observer =
          cluster.runningMembers().stream().filter(one -> one != by).findFirst().orElseThrow();
      boolean broken =
          killDuringCommand(
              by,
              () -> observer.hasWarning("restore-unfinished"),
              "snapshot",
              "restore",
              file.toString());
      interruptedCount += broken ? 1 : 0;
      by.start();
      TestClusterMember leader = cluster.awaitLeader();
      cluster.awaitSessionCount("f1", SESSIONS);
      if (leader.hasWarning("restore-unfinished")) {
        assertThat(broken).isTrue();
        leader.runCtl("snapshot", "abandon").assertSuccess();
        cluster.awaitThat("it is abandoned", () -> !leader.hasWarning("restore-unfinished"));
      }
      assertThat(leader.runCtl("digest").exitCode()).isZero();
    }
    assertThat(interruptedCount).as("restores that were broken off").isPositive();
    assertRestorable(file);
  }
}
