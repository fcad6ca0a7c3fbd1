package io.ssyncd.files.cluster;

import static io.ssyncd.files.cluster.FilesCluster.awaitThat;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.FileSetRefusedException.RefusalReason;
import io.ssyncd.files.FileSetVersion;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that refused edits are published without an operator once the cause has passed. */
class RefusalRetryTest {
  private static final List<String> MEMBERS = List.of("a", "b", "c");

  @TempDir Path dir;

  private static void publishFirstVersion(FilesCluster cluster) {
    cluster.editAndPublish("a", "shop.pem", "old");
    cluster.awaitConvergence(MEMBERS);
  }

  private static void awaitWarning(FilesCluster cluster, String text) {
    awaitThat(
        "a warns: " + text,
        () -> cluster.sets("a").warnings().stream().anyMatch(each -> each.text().contains(text)));
  }

  private static void awaitRecovery(FilesCluster cluster) {
    for (String member : MEMBERS) {
      awaitThat(
          member + " has the edit and no warning",
          () ->
              "new".equals(cluster.host(member).filesLoadedByService().get("shop.pem"))
                  && cluster.sets(member).warnings().isEmpty());
    }
  }

  @Test
  @Tag("files")
  void publishesEditAfterAnotherMemberHasSpaceAgain() throws Exception {
    try (FilesCluster cluster = new FilesCluster(dir, true, "a", "b", "c").start()) {
      publishFirstVersion(cluster);
      cluster.host("c").diskFull = true;
      cluster.host("a").edit("shop.pem", "new");
      awaitWarning(cluster, "are not published: c: the new files cannot be written: No space left");

      cluster.host("c").diskFull = false;

      awaitRecovery(cluster);
    }
  }

  @Test
  @Tag("files")
  void retriesWithGrowingDelayUntilTheOwnerExists() throws Exception {
    try (FilesCluster cluster = new FilesCluster(dir, true, "a", "b", "c").start()) {
      publishFirstVersion(cluster);
      FakeHost refusing = cluster.host("c");
      refusing.stagingRefusal = new FileSetRefusedException(RefusalReason.OWNER, "no such user");
      cluster.host("a").edit("shop.pem", "new");

      // The test cluster's delays are 100, 200 and 300 ms.
      awaitThat("a has tried four times", () -> droppedVersionTimes(cluster).size() >= 4);
      List<Long> times = droppedVersionTimes(cluster);
      assertThat(Duration.ofMillis(times.get(3) - times.get(2)))
          .isGreaterThanOrEqualTo(Duration.ofMillis(299));

      refusing.stagingRefusal = null;
      awaitRecovery(cluster);
    }
  }

  private static List<Long> droppedVersionTimes(FilesCluster cluster) {
    return cluster
        .sets("a")
        .localFileSetsOrThrow()
        .sharedDependencies()
        .table()
        .historyOf(FilesCluster.SET)
        .all()
        .stream()
        .filter(each -> each.state() == FileSetVersion.RolloutState.DROPPED)
        .map(FileSetVersion::atMs)
        .toList();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "true  | /bin/check: the program exited with code 1: line 3",
        "true  | lb2: /bin/check: the program exited with code 1",
        "false | lb2: /bin/check: the program timed out after 50000 ms and was killed",
        "false | lb2: /bin/check: the program was killed by signal 9",
        "false | lb2: /bin/check was killed because the daemon is stopping",
        "false | lb2: cannot set up a mount namespace for /bin/check: the program exited with code"
            + " 1",
        "false | lb2: the new files cannot be written: No space left on device",
        "false | lb2: its files cannot be written: No space left on device",
        "false | the version was not fetched and checked within 60 s by lb2"
      })
  void recognizesRejectionByCheckInTheTextOfEveryRelease(boolean rejected, String refusal) {
    assertThat(LocalEditPublisher.isRejectionByCheck(List.of("/bin/check", "-c"), refusal))
        .isEqualTo(rejected);
  }
}
