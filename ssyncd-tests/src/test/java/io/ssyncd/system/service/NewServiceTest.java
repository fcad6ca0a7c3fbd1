package io.ssyncd.system.service;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

@Tag("library")
@ExtendWith(ShowsLogsOnFailure.class)
class NewServiceTest {
  @TempDir Path dir;

  /**
   * Returns JVM options that run {@link NamesDaemon} as the main class. The launcher's own main
   * class name then becomes a program argument.
   */
  private static String pluginJavaOptions() throws Exception {
    Path lib =
        UnpackedDistribution.currentBuild().ssyncdctlPath().resolveSibling("../lib").normalize();
    Path tests =
        Path.of(NamesDaemon.class.getProtectionDomain().getCodeSource().getLocation().toURI());
    return "-cp " + lib + "/*:" + tests + " " + NamesDaemon.class.getName();
  }

  private DaemonCluster cluster() throws Exception {
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .setMemberNames("lb1", "lb2", "w1")
            .markAsWitness("w1")
            .setEnvironmentVariable("SSYNCD_JAVA_OPTS", pluginJavaOptions());
    for (String member : List.of("lb1", "lb2", "w1")) {
      Path lines = Files.createDirectories(dir.resolve("lines-" + member));
      spec.addMemberConfigLine(member, "custom { enabled = true, directory = \"" + lines + "\" }");
    }
    return spec.build();
  }

  /**
   * Asks a member to propose a name. The request file is renamed into place, so that the plug-in
   * never reads a partial file.
   */
  private static void proposeName(TestClusterMember by, String name) throws IOException {
    Path temporary = Files.writeString(file(by, "new"), name);
    Files.move(temporary, file(by, "add"), StandardCopyOption.ATOMIC_MOVE);
  }

  private static Path file(TestClusterMember of, String name) {
    return of.directory().resolve("names").resolve(name);
  }

  private static String text(TestClusterMember of, String name) {
    try {
      return Files.exists(file(of, name)) ? Files.readString(file(of, name)) : "";
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static void awaitFileOnAllMembers(DaemonCluster cluster, String file, String text) {
    cluster.awaitThat(
        file + " is " + text + " on all members",
        () -> cluster.members().stream().allMatch(member -> text(member, file).equals(text)));
  }

  @Test
  void pluginStateMachineReplicatesAndSurvivesSnapshotAndRestart() throws Exception {
    try (DaemonCluster cluster = cluster()) {
      TestClusterMember leader = cluster.start().awaitLeader();
      cluster.awaitThat("it knows who leads", () -> !text(leader, "leads").isEmpty());
      proposeName(leader, "anna");
      awaitFileOnAllMembers(cluster, "all", "[anna]");

      Files.writeString(dir.resolve("lines-" + leader.name()).resolve("cellar"), "bob 10.0.0.2\n");
      cluster.awaitRecordCount("custom", "cellar", 1);
      // A purge makes every member take a Raft snapshot.
      leader.runCtl("purge", "--key", "bob", "--yes").assertSuccess();
      awaitFileOnAllMembers(cluster, "snapshots", "[anna]");

      cluster.killAll();
      for (TestClusterMember member : cluster.members()) {
        Files.delete(file(member, "all"));
      }
      cluster.start().awaitLeader();
      awaitFileOnAllMembers(cluster, "all", "[anna]");
      proposeName(cluster.followers().get(0), "bert");
      awaitFileOnAllMembers(cluster, "all", "[anna, bert]");
      cluster.awaitThat("the digests agree", () -> leader.runCtl("digest").exitCode() == 0);
    }
  }
}
