package io.ssyncd.system.kind;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests a record kind that a plug-in adds. The two balancers load the plug-in, and the witness runs
 * the unmodified daemon.
 */
@Tag("library")
@ExtendWith(ShowsLogsOnFailure.class)
class NewKindTest {
  private static final String SMALL_FILES =
      "-XX:TieredStopAtLevel=1 -Dssyncd.log.segment-bytes=1048576";
  private static final String LINES = "alice 10.0.0.1\nbob 10.0.0.2\n";

  @TempDir Path dir;

  /**
   * Returns JVM options that run {@link LinesDaemon} as the main class. The launcher's own main
   * class name then becomes a program argument.
   */
  private static String pluginJavaOptions() throws Exception {
    Path lib =
        UnpackedDistribution.currentBuild().ssyncdctlPath().resolveSibling("../lib").normalize();
    Path tests =
        Path.of(LinesDaemon.class.getProtectionDomain().getCodeSource().getLocation().toURI());
    return SMALL_FILES + " -cp " + lib + "/*:" + tests + " " + LinesDaemon.class.getName();
  }

  private DaemonCluster cluster() throws Exception {
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir).setMemberNames("lb1", "lb2", "w1").markAsWitness("w1");
    spec.setEnvironmentVariable("SSYNCD_JAVA_OPTS", SMALL_FILES);
    for (String balancer : List.of("lb1", "lb2")) {
      Path files = Files.createDirectories(dir.resolve("lines-" + balancer));
      spec.setMemberEnvironmentVariable(balancer, "SSYNCD_JAVA_OPTS", pluginJavaOptions());
      spec.addMemberConfigLine(
          balancer,
          "custom { enabled = true, materialise = on-promotion, directory = \"" + files + "\" }");
    }
    return spec.build();
  }

  private Path file(TestClusterMember of) {
    return dir.resolve("lines-" + of.name()).resolve("cellar");
  }

  private String lines(TestClusterMember of) {
    try {
      return Files.exists(file(of)) ? Files.readString(file(of)) : "";
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void recordKindFromAPluginReplicatesAndWorksWithSsyncdctl() throws Exception {
    try (DaemonCluster cluster = cluster()) {
      TestClusterMember leader = cluster.start().awaitLeader();
      TestClusterMember follower = cluster.member(leader.name().equals("lb1") ? "lb2" : "lb1");
      TestClusterMember witness = cluster.member("w1");
      assertThat(leader.status().orElseThrow().path("sessions").has("custom")).isFalse();

      Files.writeString(file(leader), LINES);
      cluster.awaitRecordCount("custom", "cellar", 2);
      assertShownBySsyncdctl(follower);
      ExternalCommand.ExitCodeAndOutput unknown = witness.runCtl("show", "custom");
      assertThat(unknown.exitCode()).isEqualTo(64);
      assertThat(unknown.stderr()).contains("haproxy-server or haproxy-map, not \"custom\"");

      assertThat(follower.runCtl("write", "custom", "--dry-run").assertSuccess().stderr())
          .contains("custom cellar: 2 to write");
      assertThat(lines(follower)).isEmpty();
      follower.runCtl("write", "all").assertSuccess();
      assertThat(lines(follower)).isEqualTo(LINES);

      // A purge makes the members take a Raft snapshot, so the restart below loads the remaining
      // record from a snapshot.
      follower.runCtl("purge", "--key", "bob", "--yes").assertSuccess();
      cluster.awaitThat(
          "bob is forgotten", () -> !(lines(leader) + lines(follower)).contains("bob"));
      cluster.killAll();
      cluster.start().awaitLeader();
      cluster.awaitRecordCount("custom", "cellar", 1);

      assertWrittenByNewLeader(cluster);
    }
  }

  private static void assertShownBySsyncdctl(TestClusterMember by) throws IOException {
    assertThat(by.runCtl("show", "custom").assertSuccess().stdout())
        .isEqualTo("# cellar\n alice: 10.0.0.1\n bob: 10.0.0.2\n\n");
    assertThat(by.runCtl("count", "custom").assertSuccess().stdout()).isEqualTo("# cellar: 2\n\n");
    assertThat(by.runCtl("find", "alice").assertSuccess().stdout())
        .startsWith("custom cellar, key alice\n  10.0.0.1\n  assigned at log index ");
    assertThat(by.runCtl("status").assertSuccess().stdout())
        .contains("custom (all tables)", "custom cellar");
    assertThat(by.runCtl("-o", "json", "show", "custom").assertSuccess().stdout())
        .contains("\"kind\":\"custom\",\"scope\":\"cellar\",\"key\":\"alice\"");
  }

  private void assertWrittenByNewLeader(DaemonCluster cluster) throws IOException {
    TestClusterMember leader = cluster.awaitLeader();
    TestClusterMember next = cluster.member(leader.name().equals("lb1") ? "lb2" : "lb1");
    Files.delete(file(next));
    leader.kill();
    cluster.awaitThat("the file is there again", () -> lines(next).equals("alice 10.0.0.1\n"));

    Files.writeString(file(next), "alice 10.0.0.9\ncarol 10.0.0.3\n");
    cluster.awaitRecordCount("custom", "cellar", 2);
    next.runCtl("stop", "custom").assertSuccess();
    // The stop command returns once it is committed. The daemon stops reading the files afterwards,
    // so wait for that.
    cluster.awaitThat(
        "the feed is stopped",
        () ->
            next.status().orElseThrow().path("sources").findValues("started").stream()
                .noneMatch(JsonNode::asBoolean));
    next.runCtl("start", "custom").assertSuccess();
    next.runCtl("clear", "custom", "cellar", "--yes").assertSuccess();
    cluster.awaitThat("its lines are gone", () -> lines(next).isEmpty());
    assertThat(next.runCtl("count", "custom").assertSuccess().stdout()).isEmpty();
  }
}
