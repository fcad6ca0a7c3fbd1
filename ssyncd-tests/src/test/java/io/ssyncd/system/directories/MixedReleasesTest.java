package io.ssyncd.system.directories;

import static io.ssyncd.system.directories.SharedTrees.MEMBERS;
import static io.ssyncd.system.directories.SharedTrees.await;
import static io.ssyncd.system.directories.SharedTrees.shell;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Shares a directory with a daemon of release 1.2.0, and then upgrades it. */
@Tag("directories")
@Tag("compatibility")
@ExtendWith(ShowsLogsOnFailure.class)
class MixedReleasesTest {
  private static final String ACL = "user:daemon:rwx";

  @TempDir Path dir;
  private SharedTrees trees;

  @BeforeEach
  void startMixedCluster() throws Exception {
    SharedTrees.assumeRootAnd("setfacl");
    assumeTrue(Files.exists(Path.of("../.git")), "building a release needs the Git history");
    UnpackedDistribution oldRelease = UnpackedDistribution.release("1.2.0");
    trees = new SharedTrees(dir, "");
    trees.cluster.member("lb3").setInstalledDistribution(oldRelease);
    for (String member : MEMBERS) {
      run(member, "echo %1$s | tee found found-%1$s".formatted(member));
    }
    run("lb1", "for f in edited kept raced plain deleted1 deleted2; do echo $f >$f; done");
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
  void membersConvergeAndNoEntryArrivesWithoutItsAcl() throws Exception {
    convergesUnderConflicts();
    withholdsAcls();
    upgrade("lb3", "mixed-lb1", "mixed-lb3");
    chmodLosesAgainstDeletion("lb3", "deleted1");
  }

  private void convergesUnderConflicts() throws Exception {
    trees.cluster.members().forEach(TestClusterMember::suspend);
    MEMBERS.forEach(member -> run(member, "echo edited by " + member + " >edited"));
    run("lb1", "rm kept raced; mkdir clash; echo >clash/file");
    run("lb2", "chmod 600 raced");
    run("lb3", "echo changed >kept; chmod 640 raced; echo file >clash");
    trees.cluster.members().forEach(TestClusterMember::resume);
    awaitEqualTrees();

    assertThat(trees.root("lb1").resolve("kept")).hasContent("changed");
    List<Path> files = new ArrayList<>(UploadFiles.listFiles(trees.root("lb1")));
    files.removeIf(file -> file.toString().contains("found-"));
    MEMBERS.forEach(member -> files.addAll(trees.conflictCopies(member)));
    assertThat(files)
        .as("the contents in the tree or aside")
        .extracting(file -> Files.readString(file).strip())
        .contains("lb1", "lb2", "lb3", "edited by lb1", "edited by lb2", "edited by lb3", "file");
  }

  private void withholdsAcls() throws Exception {
    for (String member : List.of("lb1", "lb3")) {
      addEntriesWithAcls(member, "mixed-" + member);
      awaitFailure(member, "mixed-" + member);
    }
    exchangeFiles("first");
    assertThat(run("lb1", "ls")).doesNotContain("mixed-lb3");
    assertThat(run("lb2", "ls")).doesNotContain("mixed-");
    assertThat(run("lb3", "ls")).doesNotContain("mixed-lb1");
  }

  private void upgrade(String name, String... entriesWithAcls) throws Exception {
    TestClusterMember member = trees.cluster.member(name);
    member.stop();
    member.setInstalledDistribution(UnpackedDistribution.currentBuild());
    member.start();
    awaitEqualTrees();
    for (String entry : entriesWithAcls) {
      assertThat(run(name, "getfacl " + entry)).contains("default:" + ACL);
      assertThat(run(name, "getfacl " + entry + "/file")).contains(ACL);
      assertThat(run(name, "getfacl " + entry + ".txt")).contains(ACL);
    }
    trees.verify();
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

  private void awaitFailure(String member, String path) throws Exception {
    await(
        () ->
            assertThat(trees.directoryStatus(member).path("failures").findValuesAsText("path"))
                .as("the failed entries of %s", member)
                .contains(path, path + ".txt"));
  }

  /** Afterwards, every member has read what the others had published before. */
  private void exchangeFiles(String prefix) throws Exception {
    MEMBERS.forEach(member -> run(member, "echo %1$s >%2$s-%1$s".formatted(member, prefix)));
    for (String member : MEMBERS) {
      await(
          () ->
              assertThat(run(member, "cat " + prefix + "-*").lines())
                  .containsExactlyElementsOf(MEMBERS));
    }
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
