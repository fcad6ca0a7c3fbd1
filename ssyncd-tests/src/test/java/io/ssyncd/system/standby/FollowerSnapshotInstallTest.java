package io.ssyncd.system.standby;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.OptionalLong;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tests a member that was down for so long that the others have compacted the log entries it needs,
 * so it must install a snapshot (Raft paper, section 7). Small log segments make compaction happen
 * within seconds.
 */
@Tag("failover")
@ExtendWith(ShowsLogsOnFailure.class)
class FollowerSnapshotInstallTest {
  private static final Logger log = LoggerFactory.getLogger(FollowerSnapshotInstallTest.class);
  private static final long SEED = Long.getLong("ssyncd.seed", System.nanoTime());
  private static final String SMALL_FILES =
      "-XX:TieredStopAtLevel=1 -Dssyncd.log.segment-bytes=1048576"
          + " -Dssyncd.log.compact-bytes=4194304";
  private static final int BEFORE = 1_000;
  private static final int AT_ONCE = 5_000;
  private static final int KILLS = 3;

  @TempDir Path dir;
  private final SplittableRandom random = new SplittableRandom(SEED);
  private DaemonCluster cluster;
  private TestClusterMember leader;
  private TestClusterMember laggingMember;
  private int held;

  @BeforeEach
  void stopFollowerUntilLogsAreCompacted() {
    log.info("seed {}", SEED);
    cluster =
        ClusterSpec.inDirectory(dir)
            .setEnvironmentVariable("SSYNCD_JAVA_OPTS", SMALL_FILES)
            .addFarm("f1", Farms.LONG_TTL)
            .build();
    leader = cluster.startPounds().start().awaitLeader();
    leader.pound("f1").simulateClientRequests("before-", BEFORE);
    cluster.awaitSessionCount("f1", BEFORE);
    held = BEFORE;
    laggingMember = cluster.followers().get(0);
    laggingMember.kill();
    cluster.awaitThat("the log of the others begins later", this::addTrafficAndCheckLogsCompacted);
    assertThat(newestSnapshotIndex(laggingMember)).as("what it has, it had before").isEmpty();
  }

  @AfterEach
  void stop() {
    cluster.close();
  }

  /**
   * Adds a batch of sessions and returns whether all running members have compacted their Raft
   * logs. The caller polls until they have.
   */
  private boolean addTrafficAndCheckLogsCompacted() {
    leader.pound("f1").simulateClientRequests("upto-" + held + "-", AT_ONCE);
    held += AT_ONCE;
    cluster.awaitSessionCount("f1", held);
    return cluster.runningMembers().stream()
        .allMatch(
            one ->
                newestSnapshotIndex(one).isPresent() && !Files.exists(file(one, "ssyncd-1.log")));
  }

  private static Path file(TestClusterMember member, String name) {
    try (var files = Files.walk(member.dataDirectory())) {
      return files
          .filter(file -> file.getFileName().toString().equals(name))
          .findFirst()
          .orElse(member.dataDirectory().resolve(name));
    } catch (IOException | UncheckedIOException e) {
      // The daemon may delete files during the directory walk.
      return member.dataDirectory().resolve(name);
    }
  }

  /**
   * Returns the index of the member's newest Raft snapshot file, even if that file is incomplete.
   */
  private static OptionalLong newestSnapshotIndex(TestClusterMember member) {
    Path log = file(member, "ssyncd.meta").getParent();
    long newest = 0;
    try (DirectoryStream<Path> files = Files.newDirectoryStream(log, "ssyncd-*.snapshot")) {
      for (Path file : files) {
        newest =
            Math.max(newest, Long.parseLong(file.getFileName().toString().replaceAll("\\D", "")));
      }
    } catch (NoSuchFileException e) {
      return OptionalLong.empty(); // The data directory was wiped, or the daemon is still starting.
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return newest == 0 ? OptionalLong.empty() : OptionalLong.of(newest);
  }

  private void assertCaughtUpFromSnapshot() {
    cluster.awaitSessionCount("f1", held);
    assertThat(leader.runCtl("digest").exitCode()).isZero();
    assertThat(newestSnapshotIndex(laggingMember)).as("it was sent a snapshot").isPresent();
    leader.pound("f1").simulateClientRequests("after-" + held + "-", 100);
    held += 100;
    cluster.awaitSessionCount("f1", held);
  }

  @Test
  void laggingMemberCatchesUpFromSnapshot() {
    laggingMember.start();
    assertCaughtUpFromSnapshot();
  }

  @Test
  void memberRecoversAfterKillDuringSnapshotInstall() {
    for (int kill = 1; kill <= KILLS; kill++) {
      awaitSnapshotSince(System.currentTimeMillis());
      spin(random.nextInt(8));
      laggingMember.kill();
      log.info(
          "killed {} with the snapshot at {}",
          laggingMember.name(),
          newestSnapshotIndex(laggingMember));
      laggingMember.start();
      assertCaughtUpFromSnapshot();
      // Wipe the member so that the next iteration needs a snapshot again.
      laggingMember.kill();
      laggingMember.deleteDataDirectory();
    }
  }

  @Test
  void memberCatchesUpAfterLeaderIsKilledWhileSendingSnapshot() {
    awaitSnapshotSince(System.currentTimeMillis());
    leader.kill();
    TestClusterMember successor = cluster.awaitLeader();
    leader.start();
    leader = successor;
    cluster.awaitSessionCount("f1", held);
    assertCaughtUpFromSnapshot();
  }

  /**
   * Starts the lagging member and waits until it writes to a snapshot file. Partial files from
   * before {@code beganMs} are ignored.
   */
  private void awaitSnapshotSince(long beganMs) {
    laggingMember.start();
    cluster.awaitThat("a snapshot arrives", () -> hasSnapshotWrittenSince(beganMs));
  }

  private boolean hasSnapshotWrittenSince(long beganMs) {
    try (Stream<Path> files = Files.walk(laggingMember.dataDirectory())) {
      return files
          .filter(file -> file.getFileName().toString().contains(".snapshot"))
          .anyMatch(file -> file.toFile().lastModified() >= beganMs);
    } catch (IOException | UncheckedIOException e) {
      // The daemon may delete files during the walk, or may not have re-created its data directory
      // yet.
      return false;
    }
  }

  /**
   * Busy-waits for the given time, so that each kill hits a different point of the snapshot
   * transfer.
   */
  private static void spin(int millis) {
    long end = System.nanoTime() + millis * 1_000_000L;
    while (System.nanoTime() - end < 0) {
      Thread.onSpinWait();
    }
  }
}
