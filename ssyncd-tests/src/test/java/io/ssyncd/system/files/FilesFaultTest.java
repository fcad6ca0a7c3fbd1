package io.ssyncd.system.files;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that all reachable members converge on the same files, without losing an edit, after
 * crashes and partitions.
 */
@Tag("files")
@ExtendWith(ShowsLogsOnFailure.class)
class FilesFaultTest {
  private static final int MANY = 500;

  @TempDir static Path dir;
  private static FileSetTestCluster sets;
  private static List<TestClusterMember> members;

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
  }

  @BeforeEach
  void publishInitialVersion(TestInfo test) throws Exception {
    first = "before " + test.getDisplayName();
    second = "after " + test.getDisplayName();
    sets.awaitLeader();
    deleteAllExcept(sets.fileSetDirectory(members.get(0)), ".ssyncd");
    sets.edit(members.get(0), "main", first);
    sets.edit(members.get(0), "kept", "as it was");
    sets.publish(members.get(0), "--force").assertSuccess();
    sets.awaitEverywhere("main", first);
  }

  /** Unblocks all scripts, so that a failed test does not block the next test. */
  @AfterEach
  void releaseBlockedCommands() {
    members.forEach(member -> sets.scriptControl(member).releaseBlockedCommands());
  }

  @AfterAll
  static void stop() throws Exception {
    if (sets != null) {
      sets.close();
    }
  }

  /** Kills a member with SIGKILL while its check or reload script is running. */
  @ParameterizedTest
  @CsvSource({
    "leader, checks",
    "leader, reloads",
    "author, checks",
    "author, reloads",
    "other, checks",
    "other, reloads"
  })
  void convergesAfterMemberIsKilledDuringValidationOrReload(String role, String step)
      throws Exception {
    TestClusterMember author = memberWithRole("author");
    TestClusterMember victim = memberWithRole(role);
    sets.scriptControl(victim).setFlag("hold-" + step);
    sets.edit(author, "main", second);
    sets.cluster.awaitThat(
        victim.name() + " " + step, () -> sets.scriptControl(victim).isRunning(step));
    if (step.equals("reloads")) {
      assertThat(FileSetTestCluster.status(victim).path("equal").asBoolean(true)).isFalse();
    }

    victim.kill();
    sets.scriptControl(victim).releaseBlockedCommands();
    sets.scriptControl(victim).clearFlag(step);
    // Restart the member with the state that the kill left. Meanwhile, the other two members either
    // continue or wait for it.
    victim.start();

    SortedMap<String, String> tree = sets.awaitEverywhere("main", second);
    assertThat(tree).containsOnlyKeys("main", "kept");
  }

  private static TestClusterMember memberWithRole(String role) {
    return switch (role) {
      case "leader" -> sets.awaitLeader();
      case "author" -> sets.followers().get(0);
      default -> sets.followers().get(1);
    };
  }

  /** Kills a member while file contents are being fetched from the member that published them. */
  @ParameterizedTest
  @ValueSource(strings = {"leader", "author", "other"})
  void convergesAfterMemberIsKilledDuringFileTransfer(String role) throws Exception {
    TestClusterMember author = memberWithRole("author");
    TestClusterMember victim = memberWithRole(role);
    Path blobs =
        (victim == author ? memberWithRole("other") : victim)
            .dataDirectory()
            .resolve("files/blobs");
    Path many = Files.createDirectory(dir.resolve("many-of-" + role));
    for (int i = 0; i < MANY; i++) {
      // The smaller files are stored in a shared pack file, and the larger files as separate blobs.
      int bytes = i % 2 == 0 ? 40_000 : 70_000;
      Files.writeString(many.resolve("f" + i), first + i + " ".repeat(bytes));
    }
    Set<String> before = names(blobs);
    Files.move(many, sets.fileSetDirectory(author).resolve("many"));
    sets.edit(author, "main", second);
    sets.cluster.awaitThat("contents come", () -> countNewFiles(blobs, before) > 3);
    victim.kill();
    assertThat(countNewFiles(blobs, before)).as("not all of them").isLessThan(MANY / 2);
    victim.start();

    assertThat(sets.awaitEverywhere("main", second)).hasSize(MANY + 3);
  }

  /**
   * A named pipe without a reader blocks the member at the point where it records the new version
   * as live.
   */
  @ParameterizedTest
  @ValueSource(strings = {"leader", "author", "other"})
  void convergesAfterMemberIsKilledWhileInstallingAVersion(String role) throws Exception {
    TestClusterMember author = memberWithRole("author");
    TestClusterMember victim = memberWithRole(role);
    Path pipe = sets.fileSetDirectory(victim).resolve(".ssyncd/live.new");
    ExternalCommand.run(List.of("mkfifo", pipe.toString())).assertSuccess();
    sets.edit(author, "main", second);
    sets.cluster.awaitThat(
        "it is live",
        () -> members.stream().allMatch(each -> sets.readFile(each, "main").equals(second)));
    victim.kill();
    assertThat(Files.exists(pipe.resolveSibling("journal")))
        .as("it was in the middle")
        .isEqualTo(victim != author);
    Files.delete(pipe);
    victim.start();

    assertThat(sets.awaitEverywhere("main", second)).containsOnlyKeys("main", "kept");
    assertThat(sets.conflictCopyTexts(victim)).doesNotContain(first, second);
  }

  private static Set<String> names(Path directory) {
    return Set.copyOf(List.of(directory.toFile().list()));
  }

  private static long countNewFiles(Path directory, Set<String> before) {
    return names(directory).stream().filter(name -> !before.contains(name)).count();
  }

  @Test
  void convergesAfterAllMembersAreKilledDuringReload() throws Exception {
    TestClusterMember author = sets.followers().get(0);
    members.forEach(member -> setScriptFlag(member, "hold-reloads"));
    sets.edit(author, "main", second);
    sets.cluster.awaitThat(
        "somebody reloads",
        () -> members.stream().anyMatch(m -> sets.scriptControl(m).isRunning("reloads")));
    sets.cluster.killAll();
    members.forEach(member -> sets.scriptControl(member).releaseBlockedCommands());
    sets.cluster.start();
    sets.awaitEverywhere("main", second);
  }

  private void setScriptFlag(TestClusterMember member, String what) {
    try {
      sets.scriptControl(member).setFlag(what);
    } catch (IOException e) {
      throw new java.io.UncheckedIOException(e);
    }
  }

  /** Simulates a disk that is not mounted at boot: the file set's directory exists but is empty. */
  @Test
  void emptiedDirectoryIsPublishedOnlyWithForce() throws Exception {
    TestClusterMember emptied = members.get(1);
    emptied.kill();
    deleteAllExcept(sets.fileSetDirectory(emptied), "");
    emptied.start();
    SortedMap<String, String> tree = sets.awaitEverywhere("main", first);
    assertThat(tree).containsOnlyKeys("main", "kept");

    // While the daemon runs, deleting more than half of the files is an edit that needs --force to
    // be published.
    deleteAllExcept(sets.fileSetDirectory(emptied), ".ssyncd");
    sets.cluster.awaitThat("it says so", () -> emptied.hasWarning("files-shrunk"));
    assertThat(members.get(0)).matches(other -> sets.readTree(other).equals(tree));
    ExternalCommand.ExitCodeAndOutput refused = sets.publish(emptied);
    assertThat(refused.exitCode()).isEqualTo(65);
    sets.publish(emptied, "--force").assertSuccess();
    sets.cluster.awaitThat(
        "all are empty, as somebody wanted", () -> members.stream().allMatch(this::isEmpty));
  }

  private boolean isEmpty(TestClusterMember member) {
    return sets.readTree(member).isEmpty();
  }

  /**
   * Deletes everything in a directory except the entry named {@code but}. An empty name keeps
   * nothing.
   */
  private static void deleteAllExcept(Path directory, String but) throws IOException {
    try (Stream<Path> all = Files.walk(directory)) {
      for (Path one : all.sorted(Comparator.reverseOrder()).toList()) {
        if (!one.equals(directory) && (but.isEmpty() || !one.startsWith(directory.resolve(but)))) {
          Files.delete(one);
        }
      }
    }
  }

  @Test
  void wipedMemberFetchesTheCurrentVersion() throws Exception {
    TestClusterMember replaced = members.get(2);
    replaced.kill();
    replaced.deleteDataDirectory();
    deleteAllExcept(sets.fileSetDirectory(replaced), "");
    sets.edit(members.get(0), "main", "while it was away");
    replaced.start();
    assertThat(sets.awaitEverywhere("main", "while it was away")).containsKey("kept");
  }

  /**
   * The cluster's version wins over edits made during the partition, and those edits are kept as
   * conflict copies.
   */
  @Test
  void reconnectedMemberAdoptsClusterVersionAndKeepsConflictCopy() throws Exception {
    TestClusterMember away = sets.followers().get(0);
    sets.setConnected(away, false);
    sets.edit(away, "main", "alone");
    TestClusterMember author = sets.followers().get(1);
    sets.edit(author, "main", "together");
    sets.cluster.awaitThat(
        "the two go on",
        () ->
            members.stream()
                .filter(member -> member != away)
                .allMatch(member -> sets.readFile(member, "main").equals("together")));
    assertThat(sets.readFile(away, "main")).isEqualTo("alone");

    sets.setConnected(away, true);

    sets.awaitEverywhere("main", "together");
    assertThat(away.hasWarning("files-aside")).isTrue();
    assertThat(sets.conflictCopyTexts(away)).contains("alone");
  }

  @Test
  void filesCanBeRestoredButNotPublishedWithoutQuorum() throws Exception {
    // Keep the leader running, because its log accepts the edit and may commit it after the quorum
    // returns.
    TestClusterMember left = sets.awaitLeader();
    sets.followers().forEach(TestClusterMember::kill);
    sets.edit(left, "main", "broken by hand");
    assertThat(sets.publish(left).exitCode()).isEqualTo(75);

    left.runCtl("files", "restore", FileSetTestCluster.SET, "--last-known", "--yes")
        .assertSuccess();

    assertThat(sets.readFile(left, "main")).isEqualTo(first);
    sets.cluster.start();
    sets.awaitEverywhere("main", first);
  }
}
