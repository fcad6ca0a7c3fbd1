package io.ssyncd.system.data;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.Cluster;
import io.ssyncd.testkit.DataHost;
import io.ssyncd.testkit.Member;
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
 * What befalls a set, on either file system. The stories of a class share a cluster, and each
 * leaves it with all members running and equal; after one that failed, the next has a new cluster.
 */
@Tag("long")
@ExtendWith(ShowsLogsOnFailure.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 6, unit = TimeUnit.MINUTES)
abstract class Stories {
  static final int SMALL = 10_000;

  /** More than a command that is held amid its stream lets through. */
  static final int LARGE = 400_000;

  @RegisterExtension
  final AfterEachCallback afterAFailure =
      context -> {
        if (context.getExecutionException().isPresent()) {
          end();
        }
      };

  private Path dir;
  DataCluster data;
  Cluster cluster;
  private int files;

  abstract Disk disk(Path dir);

  @BeforeAll
  void where(@TempDir Path shared) {
    DataHost.missing().ifPresent(Assumptions::abort);
    dir = shared;
  }

  @BeforeEach
  void aSetIsCopiedInFull() throws IOException {
    if (data == null) {
      data = new DataCluster(Files.createTempDirectory(dir, ""), this::disk, "lb1", "lb2", "lb3");
      cluster = data.cluster;
      data.begin();
      data.awaitNothingLost();
      assertThat(DataCluster.pulled(cluster.member("lb2"))).isGreaterThan(DataCluster.BULK);
    }
  }

  @AfterAll
  void end() throws IOException {
    if (data != null) {
      data.close();
      data = null;
    }
  }

  String newFile() {
    return Disk.CHILD + "/" + ++files;
  }

  long pulledByAll() throws IOException {
    long sum = 0;
    for (Member member : cluster.members()) {
      sum += DataCluster.pulled(member);
    }
    return sum;
  }

  /** A member that does not lead until its maintenance is over. */
  Member standby() {
    Member member = data.other(data.awaitServing());
    data.maintenance(member, "on");
    data.awaitNothingLost();
    return member;
  }

  /** What it prints; asked again for as long as it says that this may help. */
  String tool(Member on, String... words) {
    return cluster
        .await(
            "an answer to " + List.of(words),
            () -> Optional.of(on.ctl(words)).filter(result -> result.exit() != 75))
        .ok()
        .out();
  }

  /** Until the member that is neither this one nor live has all that was written. */
  void awaitTheThird(Member behind) {
    String newest =
        data.insist(behind, DataCluster.ofTheSet("data-snapshot")).path("generation").asText();
    cluster.awaitThat(
        "the third has " + newest,
        () -> DataCluster.status(behind).findValuesAsText("holds").contains(newest));
  }
}
