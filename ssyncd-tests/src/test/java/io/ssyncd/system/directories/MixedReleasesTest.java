package io.ssyncd.system.directories;

import static io.ssyncd.system.directories.SharedTrees.await;
import static io.ssyncd.system.directories.SharedTrees.shell;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Shares a directory with a daemon of release 1.3.0, and then upgrades and downgrades it. */
@Tag("directories")
@Tag("compatibility")
@ExtendWith(ShowsLogsOnFailure.class)
class MixedReleasesTest {
  private static final String ACL = "user:daemon:rwx";

  @TempDir Path dir;
  private SharedTrees trees;
  private UnpackedDistribution oldRelease;

  @BeforeEach
  void startMixedCluster() throws Exception {
    SharedTrees.assumeRootAnd("setfacl");
    assumeTrue(Files.exists(Path.of("../.git")), "building a release needs the Git history");
    oldRelease = UnpackedDistribution.release("1.3.0");
    trees = new SharedTrees(dir, "");
    // lb2 keeps the cluster at the old protocol level, so that lb3 can be downgraded.
    trees.cluster.member("lb2").setInstalledDistribution(oldRelease);
    trees.cluster.member("lb3").setInstalledDistribution(oldRelease);
    run("lb1", "echo | tee deleted1 deleted2 deleted3");
    trees.cluster.start();
    awaitEqualTrees();
  }

  @AfterEach
  void stop() {
    if (trees != null) {
      trees.close();
    }
  }

  @Test
  @Timeout(value = 15, unit = TimeUnit.MINUTES)
  void replicatesAclsAndDeletionsWithEitherRelease() throws Exception {
    exchangeChanges(1);
    trees.cluster.member("lb3").stop();
    trees.cluster.member("lb3").setInstalledDistribution(UnpackedDistribution.currentBuild());
    exchangeChanges(2);
    trees.cluster.member("lb3").stop();
    trees.cluster.member("lb3").setInstalledDistribution(oldRelease);
    exchangeChanges(3);
  }

  @Test
  @Timeout(value = 15, unit = TimeUnit.MINUTES)
  void holdsACutOffFileAndAcceptsAChoiceAmongOldPeers() throws Exception {
    TestClusterMember upgraded = trees.cluster.member("lb1");
    run("lb2", "echo intact > video");
    awaitEqualTrees();
    upgraded.stop();
    run("lb1", "printf int > video");
    upgraded.start();
    await(() -> assertThat(trees.directoryStatus("lb1").path("held").asInt()).isOne());
    assertThat(run("lb2", "cat video")).isEqualTo("intact");

    upgraded.stop();
    shell(upgraded.dataDirectory(), "rm directories/uploads.db*");
    run("lb1", "echo right > video");
    upgraded.start();
    await(() -> assertThat(trees.directoryStatus("lb1").path("failed").asInt()).isOne());
    assertThat(run("lb2", "cat video")).isEqualTo("intact");
    await(() -> upgraded.runCtl("directories", "choose", "uploads", "lb1").assertSuccess());
    awaitEqualTrees();
    assertThat(run("lb2", "cat video")).isEqualTo("right");
    assertThat(trees.conflictCopies("lb2")).hasSize(1);
  }

  private void exchangeChanges(int round) throws Exception {
    trees.cluster.start();
    for (String member : List.of("lb1", "lb3")) {
      addEntriesWithAcls(member, member + "-" + round);
    }
    awaitEqualTrees();
    assertThat(run("lb3", "getfacl lb1-" + round)).contains("default:" + ACL);
    assertThat(run("lb1", "getfacl lb3-" + round + ".txt")).contains(ACL);
    trees.verify();
    chmodLosesAgainstDeletion("lb3", "deleted" + round);
  }

  private void chmodLosesAgainstDeletion(String lagging, String file) throws Exception {
    trees.cluster.member(lagging).stop();
    run("lb2", "rm " + file);
    run(lagging, "chmod g+w " + file);
    trees.cluster.start();
    awaitEqualTrees();
    assertThat(trees.root(lagging).resolve(file)).doesNotExist();
  }

  /** The entries are moved in, so that the daemon never sees them without their ACLs. */
  private void addEntriesWithAcls(String member, String name) {
    shell(
        trees.disk(member),
        """
        mkdir %1$s; echo %1$s | tee %1$s/file %1$s.txt
        setfacl -R -m %2$s %1$s %1$s.txt; setfacl -d -m %2$s %1$s
        mv %1$s %1$s.txt tree
        """
            .formatted(name, ACL));
  }

  private void awaitEqualTrees() throws Exception {
    await(
        () -> {
          assertThat(describe("lb1")).isEqualTo(describe("lb2")).isEqualTo(describe("lb3"));
          trees.assertIdleAndHealthy();
        });
  }

  private String describe(String member) {
    return run(member, "find * | sort | xargs getfacl; grep -r '' * | sort");
  }

  private String run(String member, String script) {
    return shell(trees.root(member), script);
  }
}
