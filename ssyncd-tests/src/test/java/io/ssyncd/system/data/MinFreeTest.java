package io.ssyncd.system.data;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.SimulatedDatasetHost;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

@Tag("datasets")
@ExtendWith(ShowsLogsOnFailure.class)
class MinFreeTest {
  private static final String LEAVE_A_THIRD =
      "fallocate -l $(($(stat -fc '(%a - %b / 3) * %S' .))) ballast && sync -f .";

  @TempDir Path dir;

  /** Without a new snapshot, the old snapshot would hold the space of deleted files forever. */
  @Test
  void prunesOldSnapshotsEvenIfDiskIsNearlyFull() throws IOException {
    SimulatedDatasetHost.unavailableReason().ifPresent(Assumptions::abort);
    try (DatasetTestCluster data = new DatasetTestCluster(dir, BtrfsDisk::new, "lb1", "lb2")) {
      data.cluster
          .members()
          .forEach(
              each ->
                  each.replaceInConfigFile("min-free = 0 %", "min-free = 40 %, keep.seconds = 10"));
      data.startWithDataset();
      data.awaitAllWritesReplicated();
      data.balancers().forEach(each -> data.disk(each).runShell(LEAVE_A_THIRD).assertSuccess());
      TestClusterMember leader = data.awaitServing();
      data.cluster.awaitThat("it warns", () -> leader.hasWarning("data-full"));
      data.disk(leader).runShell("rm www/bulk").assertSuccess();

      data.retryUntilSuccess(leader, DatasetTestCluster.datasetRequest("data-snapshot"));
      data.retryUntilSuccess(
          data.otherBalancer(leader), DatasetTestCluster.datasetRequest("data-pull"));

      for (TestClusterMember member : data.balancers()) {
        data.cluster.awaitThat(
            "no generation has the file",
            () -> data.disk(member).runShell("find . -name bulk").stdout().isEmpty());
        assertThat(data.disk(member).runShell("find . -name 'www@*'").stdout())
            .contains("www@ssyncd-");
      }
      assertThat(leader.runCtl("data").exitCode()).isEqualTo(65);
    }
  }
}
