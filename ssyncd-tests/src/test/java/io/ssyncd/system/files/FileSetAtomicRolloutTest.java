package io.ssyncd.system.files;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a file set version takes effect either on all reachable members or on none. */
@Tag("files")
@ExtendWith(ShowsLogsOnFailure.class)
class FileSetAtomicRolloutTest {
  private static final int REFUSED = 65;

  @TempDir static Path dir;
  private static FileSetTestCluster sets;
  private static List<TestClusterMember> members;

  private static TestClusterMember vipHolder;

  /**
   * The contents of the file {@code main} when a test begins. The test replaces them with {@code
   * second}.
   */
  private String first;

  private String second;

  @BeforeAll
  static void start() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
    sets = FileSetTestCluster.start(dir);
    members = sets.cluster.members();
    vipHolder = members.get(2);
    sets.assignVip(vipHolder);
    sets.cluster.awaitThat("it leads where traffic is", () -> sets.awaitLeader() == vipHolder);
  }

  @BeforeEach
  void publishInitialVersion(TestInfo test) throws Exception {
    first = "before " + test.getDisplayName();
    second = "after " + test.getDisplayName();
    sets.edit(members.get(0), "main", first);
    sets.publish(members.get(0)).assertSuccess();
    sets.awaitEverywhere("main", first);
  }

  @AfterAll
  static void stop() throws Exception {
    if (sets != null) {
      sets.close();
    }
  }

  /**
   * Creates a directory outside the file set that holds the next version, for use with {@code
   * --from}.
   */
  private String createSourceDirectory() throws IOException {
    Path from = Files.createDirectories(dir.resolve("from"));
    Files.writeString(from.resolve("main"), second);
    return from.toString();
  }

  /**
   * The files of the publishing member stay unchanged too, because it publishes from another
   * directory.
   */
  @Test
  void versionRejectedByOneMemberChangesNoFileOnAnyMember() throws Exception {
    sets.scriptControl(members.get(2)).setFlag("refuses");

    ExternalCommand.ExitCodeAndOutput refused =
        sets.publish(members.get(0), "--from", createSourceDirectory());

    assertThat(refused.exitCode()).isEqualTo(REFUSED);
    assertThat(refused.stdout()).contains("lb3", "this host does not want it");
    assertThat(members).allMatch(member -> sets.readFile(member, "main").equals(first));
    assertThat(sets.readReloadLog()).noneMatch(line -> line.endsWith(second));

    sets.scriptControl(members.get(2)).clearFlag("refuses");
    sets.publish(members.get(0), "--from", createSourceDirectory()).assertSuccess();
    sets.awaitEverywhere("main", second);
  }

  @Test
  void dryRunValidatesFilesOnAllMembersAndChangesNothing() throws Exception {
    String from = createSourceDirectory();
    ExternalCommand.ExitCodeAndOutput dry =
        sets.publish(members.get(0), "--dry-run", "--from", from);
    assertThat(dry.assertSuccess().stdout()).contains("\"result\":\"dry-run\"");
    sets.scriptControl(members.get(1)).setFlag("refuses");
    assertThat(sets.publish(members.get(0), "--dry-run", "--from", from).exitCode())
        .isEqualTo(REFUSED);
    sets.scriptControl(members.get(1)).clearFlag("refuses");
    assertThat(members).allMatch(member -> sets.readFile(member, "main").equals(first));
  }

  @Test
  void vipHolderIsLastToReloadChangedFiles() throws Exception {
    sets.edit(members.get(0), "main", second);
    sets.awaitEverywhere("main", second);

    sets.cluster.awaitThat("all have reloaded", () -> membersThatReloaded(second).size() == 3);
    assertThat(membersThatReloaded(second)).last().isEqualTo(vipHolder.name());
  }

  /**
   * Returns the members that reloaded with the given text in the file {@code main}, in reload
   * order.
   */
  private List<String> membersThatReloaded(String text) {
    try {
      return sets.readReloadLog().stream()
          .filter(line -> line.endsWith(" " + text))
          .map(line -> line.substring(0, line.indexOf(' ')))
          .toList();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * The first member's reload succeeds and the second member's fails, so the VIP holder never loads
   * the bad version.
   */
  @Test
  void vipHolderNeverLoadsFilesThatAnotherMemberFailedToReload() throws Exception {
    TestClusterMember one = members.get(0);
    TestClusterMember other = members.get(1);
    sets.scriptControl(one).setFlag("hold-reloads");
    sets.scriptControl(other).setFlag("hold-reloads");
    CompletableFuture<ExternalCommand.ExitCodeAndOutput> written =
        CompletableFuture.supplyAsync(
            () -> {
              try {
                return sets.publish(one, "--from", createSourceDirectory());
              } catch (Exception e) {
                throw new IllegalStateException(e);
              }
            });
    sets.cluster.awaitThat(
        "one reloads",
        () ->
            sets.scriptControl(one).isRunning("reloads")
                || sets.scriptControl(other).isRunning("reloads"));
    sets.scriptControl(sets.scriptControl(one).isRunning("reloads") ? other : one).setFlag("fails");
    sets.scriptControl(one).releaseBlockedCommands();
    sets.scriptControl(other).releaseBlockedCommands();

    assertThat(written.join().exitCode()).isEqualTo(REFUSED);
    assertThat(written.join().stdout()).contains("\"back\"", "the service does not come up");
    sets.scriptControl(one).clearFlag("fails");
    sets.scriptControl(other).clearFlag("fails");
    sets.awaitEverywhere("main", first);
    assertThat(membersThatReloaded(second)).hasSize(1).doesNotContain(vipHolder.name());
    String again = membersThatReloaded(second).get(0);
    sets.cluster.awaitThat(
        "who had reloaded does so again", () -> lastReloadOf(again).equals(again + " " + first));
  }

  private String lastReloadOf(String member) {
    try {
      return sets.readReloadLog().stream()
          .filter(line -> line.startsWith(member + " "))
          .reduce("", (one, next) -> next);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Neither edit is lost: the losing member keeps its edit as a conflict copy, and {@code status}
   * reports the copy's path.
   */
  @Test
  void concurrentEditsOfOneFileKeepTheLosingEditAsConflictCopy() throws Exception {
    sets.scriptControl(members.get(0)).setFlag("hold-checks");
    sets.scriptControl(members.get(1)).setFlag("hold-checks");
    sets.edit(members.get(0), "main", "of lb1");
    sets.edit(members.get(1), "main", "of lb2");
    sets.cluster.awaitThat(
        "both are about to publish",
        () ->
            sets.scriptControl(members.get(0)).isRunning("checks")
                && sets.scriptControl(members.get(1)).isRunning("checks"));
    sets.scriptControl(members.get(0)).releaseBlockedCommands();
    sets.scriptControl(members.get(1)).releaseBlockedCommands();

    sets.cluster.awaitThat(
        "all have the same", () -> members.stream().map(sets::readTree).distinct().count() == 1);

    String won = sets.readFile(members.get(0), "main");
    assertThat(won).isIn("of lb1", "of lb2");
    TestClusterMember loser = members.get(won.equals("of lb1") ? 1 : 0);
    sets.awaitEverywhere("main", won);
    assertThat(members)
        .filteredOn(member -> member.hasWarning("files-aside"))
        .containsExactly(loser);
    assertThat(sets.conflictCopyTexts(loser)).containsExactly("of " + loser.name());

    sets.cluster.awaitThat(
        "all report it",
        () -> members.stream().allMatch(member -> member.hasWarning("files-displaced")));
    ExternalCommand.ExitCodeAndOutput status = vipHolder.runCtl("status");
    assertThat(status.exitCode()).isEqualTo(1);
    assertThat(status.stdout().replaceAll("\\s+", " "))
        .contains("on " + loser.name() + ", the edit of main ", "/.ssyncd/aside/");
    assertThat(
            vipHolder.runCtl("files", "dismiss", FileSetTestCluster.SET).assertSuccess().stdout())
        .contains(loser.name() + ": 1 copy dismissed");
    sets.cluster.awaitThat(
        "none reports it",
        () -> members.stream().noneMatch(member -> member.hasWarning("files-displaced")));
  }

  @Test
  void mergesConcurrentEditsOfDifferentFilesOnTwoMembers() throws Exception {
    List<TestClusterMember> authors = members.subList(0, 2);
    for (TestClusterMember author : authors) {
      sets.scriptControl(author).setFlag("hold-checks");
      sets.edit(author, author.name() + ".pem", second);
    }
    sets.cluster.awaitThat(
        "both are about to publish",
        () -> authors.stream().allMatch(author -> sets.scriptControl(author).isRunning("checks")));
    authors.forEach(author -> sets.scriptControl(author).releaseBlockedCommands());

    for (TestClusterMember author : authors) {
      sets.awaitEverywhere(author.name() + ".pem", second);
    }
    assertThat(members).noneMatch(member -> member.hasWarning("files-displaced"));

    // The other tests replace the set with a directory that has only "main".
    for (TestClusterMember author : authors) {
      Files.delete(sets.fileSetDirectory(author).resolve(author.name() + ".pem"));
      sets.awaitEverywhere(author.name() + ".pem", "");
    }
  }

  /**
   * A deployment makes its second edit on one member while that member is still processing the
   * first edit.
   */
  @Test
  void followUpEditDuringRolloutCausesNoConflict() throws Exception {
    TestClusterMember author = members.get(0);
    TestClusterMember ahead = members.get(1);
    sets.scriptControl(ahead).setFlag("hold-checks");
    sets.edit(ahead, "main", "step 1");
    sets.cluster.awaitThat(
        "it has seen the step", () -> sets.scriptControl(ahead).isRunning("checks"));
    sets.edit(author, "main", "step 1");
    sets.edit(members.get(2), "main", "step 1");
    sets.cluster.awaitThat(
        "the step is on its way",
        () -> FileSetTestCluster.status(author).path("coming").isObject());
    sets.edit(ahead, "main", "step 2");
    sets.scriptControl(ahead).releaseBlockedCommands();

    sets.awaitEverywhere("main", "step 2");
    assertThat(members).noneMatch(member -> member.hasWarning("files-displaced"));
  }
}
