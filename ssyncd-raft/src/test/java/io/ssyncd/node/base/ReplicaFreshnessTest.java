package io.ssyncd.node.base;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.LogStatus;
import io.ssyncd.log.Role;
import io.ssyncd.node.runtime.MemberRuntime;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ReplicaFreshnessTest {
  private static final LogStatus ALONE = new LogStatus(Role.FOLLOWER, null, 3, 9, 9, false);
  private static final LogStatus CURRENT = new LogStatus(Role.FOLLOWER, "b", 3, 9, 9, true);

  @TempDir Path directory;

  @Test
  void daemonRestartWithoutQuorumDoesNotResetReplicaAge() throws Exception {
    FileTime yesterday = FileTime.from(Instant.now().minus(Duration.ofDays(1)));
    Files.write(directory.resolve("current"), new byte[0]);
    Files.setLastModifiedTime(directory.resolve("current"), yesterday);
    try (DataDirectory data = DataDirectory.open(directory, "prod", "a", false)) {
      ReplicaFreshness first = new ReplicaFreshness(MemberRuntime.system(), data);
      first.markUpToDateIfCaughtUp(ALONE, 9);
      first.saveLastUpToDateTimeIfDue();
      assertThat(new ReplicaFreshness(MemberRuntime.system(), data).millisSinceLastUpToDate())
          .isGreaterThan(Duration.ofHours(23).toMillis());
      assertThat(new ReplicaFreshness(MemberRuntime.system(), data).lastUpToDateIndex()).isZero();
    }
  }

  @Test
  void replicaAgeAndLastUpToDateLogIndexSurviveRestart() throws Exception {
    try (DataDirectory data = DataDirectory.open(directory, "prod", "a", false)) {
      ReplicaFreshness first = new ReplicaFreshness(MemberRuntime.system(), data);
      assertThat(first.millisSinceLastUpToDate()).isGreaterThan(Duration.ofDays(365).toMillis());
      first.markUpToDateIfCaughtUp(CURRENT, 8);
      first.saveLastUpToDateTimeIfDue();
      assertThat(new ReplicaFreshness(MemberRuntime.system(), data).millisSinceLastUpToDate())
          .isLessThan(Duration.ofHours(1).toMillis());
      assertThat(new ReplicaFreshness(MemberRuntime.system(), data).lastUpToDateIndex())
          .isEqualTo(8);
    }
  }
}
