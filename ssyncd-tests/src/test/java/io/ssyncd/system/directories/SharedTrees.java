package io.ssyncd.system.directories;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;

/**
 * Three daemons that share the directory {@code uploads}. {@code -Dssyncd.release} selects their
 * release.
 */
final class SharedTrees implements AutoCloseable {
  static final List<String> MEMBERS = List.of("lb1", "lb2", "lb3");

  interface Check {
    void run() throws IOException;
  }

  final DaemonCluster cluster;
  private final Path dir;

  /** Creates the empty trees, but starts no daemon. */
  SharedTrees(Path dir, String settings) throws IOException {
    this.dir = dir;
    ClusterSpec spec = ClusterSpec.inDirectory(dir).enableTls().addConfigLine("data.port = 7778");
    for (String member : MEMBERS) {
      spec.addMemberConfigLine(
          member,
          "directories.sets.uploads { path = \"%s\", %s }"
              .formatted(Files.createDirectories(root(member)), settings));
    }
    cluster = spec.build();
    UnpackedDistribution release = UnpackedDistribution.selectedRelease();
    cluster.members().forEach(member -> member.setInstalledDistribution(release));
  }

  static void assumeRootAnd(String... programs) {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "owners and mounts need root");
    for (String program : programs) {
      assumeTrue(
          ExternalCommand.findExecutable(program).isPresent(), program + " is not installed");
    }
  }

  static String shell(Path directory, String script) {
    return ExternalCommand.run(directory, List.of("sh", "-ec", script))
        .assertSuccess()
        .stdout()
        .strip();
  }

  /**
   * Retries a check until it holds. A starting daemon or a changing tree causes an {@link
   * IOException}.
   */
  static void await(Check check) throws IOException, InterruptedException {
    long deadline = System.nanoTime() + DaemonCluster.TIMEOUT.toNanos();
    while (true) {
      try {
        check.run();
        return;
      } catch (AssertionError | IOException e) {
        if (System.nanoTime() - deadline > 0) {
          throw e;
        }
      }
      Thread.sleep(100);
    }
  }

  /** Returns a directory that only this member uses, and that contains its tree. */
  Path disk(String member) {
    return dir.resolve("disk-" + member);
  }

  Path root(String member) {
    return disk(member).resolve("tree");
  }

  ControlSocketClient.Reply request(String member, String verb) throws IOException {
    return cluster.member(member).sendRequest(ControlSocketClient.newRequest(verb));
  }

  JsonNode directoryStatus(String member) throws IOException {
    return request(member, "directories-status").result().path("sets").path(0);
  }

  JsonNode assertSucceeds(String member, String verb) throws IOException {
    ControlSocketClient.Reply reply = request(member, verb);
    assertThat(reply.exitCode()).as("%s on %s: %s", verb, member, reply).isZero();
    return reply.result();
  }

  /** Changes that are still in transit would conflict with the next edits. */
  void assertIdleAndHealthy() throws IOException {
    for (String member : MEMBERS) {
      JsonNode set = assertSucceeds(member, "directories-status").path("sets").path(0);
      assertThat(set.path("scanning").asBoolean() || set.path("unpublished").asLong() > 0)
          .as("%s has local changes: %s", member, set)
          .isFalse();
      assertThat(set.findValuesAsText("toFetch")).as("%s: %s", member, set).containsOnly("0");
    }
    for (String member : MEMBERS) {
      assertSucceeds(member, "status");
    }
  }

  /** Compares all trees with a result of {@link UploadFiles#describe}. */
  void assertTreesAre(Map<String, String> expected) throws IOException {
    for (String member : MEMBERS) {
      Map<String, String> actual = UploadFiles.describe(root(member));
      Set<String> paths = new TreeSet<>(expected.keySet());
      paths.addAll(actual.keySet());
      assertThat(
              paths.stream()
                  .filter(path -> !Objects.equals(actual.get(path), expected.get(path)))
                  .map(path -> path + " is " + actual.get(path) + ", not " + expected.get(path)))
          .as("the wrong entries of %s", member)
          .isEmpty();
    }
  }

  void awaitEqualTrees() throws IOException, InterruptedException {
    await(
        () -> {
          assertIdleAndHealthy();
          assertTreesAre(UploadFiles.describe(root("lb1")));
          assertIdleAndHealthy();
        });
  }

  /** Returns the losers of conflicts that a member keeps. */
  List<Path> conflictCopies(String member) {
    return UploadFiles.listFiles(root(member).resolve(".ssyncd/aside")).stream()
        .filter(copy -> !copy.endsWith("catalogue"))
        .toList();
  }

  void verify() {
    cluster.member("lb1").runCtl(Duration.ofMinutes(10), "directories", "verify").assertSuccess();
  }

  @Override
  public void close() {
    cluster.close();
  }
}
