package io.ssyncd.system.data;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.SimulatedDatasetHost;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Base class for dataset scenarios on btrfs or ZFS. The tests of a class share one cluster, and
 * each test must leave all members running and in sync. After a failed test, the next test gets a
 * new cluster.
 */
@Tag("datasets")
@ExtendWith(ShowsLogsOnFailure.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 6, unit = TimeUnit.MINUTES)
abstract class DatasetScenarioFixture {
  static final int SMALL_FILE_BYTES = 10_000;

  /**
   * A file size in bytes that exceeds what a send or receive command transfers before the test
   * blocks it in mid-stream.
   */
  static final int LARGE_FILE_BYTES = 400_000;

  @RegisterExtension
  final AfterEachCallback afterAFailure =
      context -> {
        if (context.getExecutionException().isPresent()) {
          closeCluster();
        }
      };

  private Path dir;
  DatasetTestCluster data;
  DaemonCluster cluster;
  private int files;

  abstract DatasetTestDisk disk(Path dir);

  @BeforeAll
  void requireFileSystemSupport(@TempDir Path shared) {
    SimulatedDatasetHost.unavailableReason().ifPresent(Assumptions::abort);
    dir = shared;
  }

  @BeforeEach
  void startClusterAndAwaitFullTransfer() throws IOException {
    if (data == null) {
      data =
          new DatasetTestCluster(
              Files.createTempDirectory(dir, ""), this::disk, "lb1", "lb2", "lb3");
      cluster = data.cluster;
      data.startWithDataset();
      data.awaitAllWritesReplicated();
      assertThat(DatasetTestCluster.pulledBytes(cluster.member("lb2")))
          .isGreaterThan(DatasetTestCluster.INITIAL_FILE_BYTES);
    }
  }

  @AfterAll
  void closeCluster() throws IOException {
    if (data != null) {
      data.close();
      data = null;
    }
  }

  String nextFileName() {
    return DatasetTestDisk.CHILD + "/" + ++files;
  }

  long totalPulledBytes() throws IOException {
    long sum = 0;
    for (TestClusterMember member : cluster.members()) {
      sum += DatasetTestCluster.pulledBytes(member);
    }
    return sum;
  }

  /**
   * Puts a standby into maintenance mode, so that it cannot become the leader, and returns that
   * standby.
   */
  TestClusterMember putStandbyInMaintenance() {
    TestClusterMember member = data.otherBalancer(data.awaitServing());
    data.setMaintenanceMode(member, "on");
    data.awaitAllWritesReplicated();
    return member;
  }

  /**
   * Runs {@code ssyncdctl} and returns its output. Retries while the command exits with 75
   * (temporary failure).
   */
  String runCtlWithRetry(TestClusterMember on, String... words) {
    return cluster
        .await(
            "an answer to " + List.of(words),
            () -> Optional.of(on.runCtl(words)).filter(result -> result.exitCode() != 75))
        .assertSuccess()
        .stdout();
  }

  /**
   * Takes a dataset snapshot and waits until the other standby, not {@code behind}, has received
   * it.
   */
  void awaitNewestGenerationOnThirdMember(TestClusterMember behind) {
    String newest =
        data.retryUntilSuccess(behind, DatasetTestCluster.datasetRequest("data-snapshot"))
            .path("generation")
            .asText();
    cluster.awaitThat(
        "the third has " + newest,
        () -> DatasetTestCluster.status(behind).findValuesAsText("holds").contains(newest));
  }
}
