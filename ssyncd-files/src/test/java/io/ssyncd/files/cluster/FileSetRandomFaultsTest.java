package io.ssyncd.files.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.files.FileSetVersion;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Injects random crashes, concurrent publishes, failed checks and failed reloads. All members must
 * end up with identical files, and no written content may be lost.
 */
@Tag("files")
class FileSetRandomFaultsTest {
  private static final Logger log = LoggerFactory.getLogger(FileSetRandomFaultsTest.class);
  private static final List<String> MEMBERS = List.of("a", "b", "c");
  private static final List<String> STEPS = List.of("collect", "stage", "switch", "reload");

  @TempDir Path directory;
  private final Set<String> written = new HashSet<>();
  private int files;

  @Test
  void convergesWithoutDataLossInShortRunOfRandomFaults() throws Exception {
    runFaultRounds(Long.getLong("ssyncd.seed", System.nanoTime()), 4);
  }

  @Test
  void convergesWithoutDataLossInLongRunOfRandomFaults() throws Exception {
    runFaultRounds(Long.getLong("ssyncd.seed", System.nanoTime()), 40);
  }

  private void runFaultRounds(long seed, int count) throws Exception {
    log.info("seed {}", seed);
    Random random = new Random(seed);
    try (FilesCluster cluster =
        new FilesCluster(directory, random.nextBoolean(), "a", "b", "c").start()) {
      assertThat(cluster.editAndPublish("a", "index", "hello").state())
          .isEqualTo(FileSetVersion.RolloutState.PROVEN);
      cluster.awaitConvergence(MEMBERS);
      for (int round = 0; round < count; round++) {
        log.info("round {}", round);
        try {
          runFaultRound(cluster, random);
        } catch (AssertionError | RuntimeException e) {
          throw new AssertionError("seed " + seed + ", round " + round, e);
        }
      }
    }
  }

  private void writeUniqueFile(FilesCluster cluster, String member) {
    String text = "text " + files++;
    written.add(text);
    cluster.host(member).edit("file" + files, text);
  }

  private void runFaultRound(FilesCluster cluster, Random random) throws Exception {
    String victim = pick(MEMBERS, random);
    int fault = random.nextInt(6);
    if (fault < 3) {
      cluster.host(victim).scheduleCrashAt(pick(STEPS, random));
    } else if (fault < 5) {
      String word = fault == 3 ? "refuse " : "crash ";
      cluster.host(pick(MEMBERS, random)).edit("config", word + victim);
    }
    for (int authors = 1 + random.nextInt(2); authors > 0; authors--) {
      String author = pick(MEMBERS, random);
      writeUniqueFile(cluster, author);
      CompletableFuture<FileSetVersion> unused = cluster.publish(author);
    }
    if (random.nextInt(4) == 0) {
      cluster.nodes.log.elect(pick(MEMBERS, random));
    }
    // A scheduled crash occurs only when the member next takes part in a publish, so it may not
    // have happened yet.
    restartDeadMembersAndElectLeader(cluster);
    // Local edits are not replicated until their member publishes them, so publish from every
    // member.
    FilesCluster.awaitThat(
        "all are equal",
        () -> {
          for (String author : MEMBERS) {
            if (!tryPublish(cluster, author)) {
              return false;
            }
          }
          return awaitConvergenceBriefly(cluster);
        });
    Set<String> storedContents = new HashSet<>();
    MEMBERS.forEach(member -> storedContents.addAll(cluster.host(member).allStoredContents()));
    assertThat(storedContents).containsAll(written);
  }

  /** Restarts crashed members, and elects member "b" if the cluster has no leader. */
  private static void restartDeadMembersAndElectLeader(FilesCluster cluster) throws Exception {
    for (String member : MEMBERS) {
      if (cluster.host(member).isDead()) {
        cluster.kill(member);
        cluster.restart(member);
      }
    }
    if (cluster.nodes.log.leader() == null) {
      cluster.nodes.log.elect("b");
    }
  }

  /**
   * Repairs the injected faults and publishes once from the given member. Returns whether the
   * version was applied and reloaded successfully within three seconds.
   */
  private boolean tryPublish(FilesCluster cluster, String author) throws Exception {
    restartDeadMembersAndElectLeader(cluster);
    for (String member : MEMBERS) {
      cluster.host(member).edit("config", "good");
    }
    writeUniqueFile(cluster, author);
    return cluster
        .publish(author)
        .handle(
            (version, error) ->
                error == null && version.state() == FileSetVersion.RolloutState.PROVEN)
        .completeOnTimeout(false, 3, TimeUnit.SECONDS)
        .get();
  }

  /**
   * Waits about one second for all members to have identical files. Returns false if they still
   * differ, for example because of an unpublished edit.
   */
  private static boolean awaitConvergenceBriefly(FilesCluster cluster) throws InterruptedException {
    for (int i = 0; i < 200 && !cluster.hasConverged(MEMBERS); i++) {
      TimeUnit.MILLISECONDS.sleep(5);
    }
    return cluster.hasConverged(MEMBERS);
  }

  private static String pick(List<String> from, Random random) {
    return from.get(random.nextInt(from.size()));
  }
}
