package io.ssyncd.system.security;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests adding and replacing members in a TLS cluster, with certificates issued on the CA's host.
 */
@Tag("security")
@ExtendWith(ShowsLogsOnFailure.class)
class TlsMembersTest {
  private static final String[] FIRST = {"lb1", "lb2", "lb3"};
  private static final int SESSIONS = 1000;

  @TempDir Path dir;

  @Test
  void addsAndReplacesMembersInTlsCluster() throws IOException {
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .enableTls()
            .setMemberNames("lb1", "lb2", "lb3", "lb4")
            .overrideConfiguredMembers("lb4", "lb4", "lb2")
            .addFarm("f1", Farms.ONE_SERVICE);
    for (String name : FIRST) {
      spec.overrideConfiguredMembers(name, FIRST);
    }
    try (DaemonCluster cluster = spec.build()) {
      for (String end : List.of(".crt", ".key")) {
        // Delete the certificate that the fixture created for lb4, because the test issues a new
        // one later.
        Files.delete(dir.resolve("tls/lb4" + end));
      }
      TestClusterMember leader = cluster.startPounds().start(FIRST).awaitLeader();
      leader.pound("f1").simulateClientRequests("client-", SESSIONS);
      cluster.awaitSessionCount("f1", SESSIONS);

      TestClusterMember fourth = cluster.member("lb4");
      issueCertificate(fourth);
      leader.runCtl("member", "add", "lb4", fourth.raftHostAndPort()).assertSuccess();
      fourth.start();
      cluster.awaitSessionCount("f1", SESSIONS);
      cluster.awaitThat("four vote", () -> countReachableVoters(leader) == 4);

      TestClusterMember dead =
          cluster.followers().stream().filter(m -> m != fourth).findFirst().orElseThrow();
      dead.kill();
      leader.runCtl("member", "remove", dead.name()).assertSuccess();
      dead.deleteDataDirectory();
      issueCertificate(dead);
      leader.runCtl("member", "add", dead.name(), dead.raftHostAndPort()).assertSuccess();
      dead.start();
      cluster.awaitThat("four vote again", () -> countReachableVoters(leader) == 4);
      leader.pound("f1").simulateClientRequests("after-", 100);
      cluster.awaitSessionCount("f1", SESSIONS + 100);
      assertThat(leader.runCtl("digest").exitCode()).isZero();
    }
  }

  private static long countReachableVoters(TestClusterMember queried) {
    long voters = 0;
    for (JsonNode member : queried.status().orElseThrow().path("members")) {
      voters += member.path("voter").asBoolean() && member.path("reachable").asBoolean() ? 1 : 0;
    }
    return voters;
  }

  /**
   * Issues a certificate in the CA's directory and copies it to the member, as the documentation
   * describes.
   */
  private void issueCertificate(TestClusterMember member) throws IOException {
    Path made = dir.resolve("made-for-" + member.name());
    ExternalCommand.run(
            List.of(
                UnpackedDistribution.currentBuild().ssyncdPath().toString(),
                "tls",
                "member",
                member.name(),
                "--dir",
                dir.resolve("tls").toString(),
                "--out",
                made.toString()))
        .assertSuccess();
    for (String end : List.of(".crt", ".key")) {
      Path place = dir.resolve("tls/" + member.name() + end);
      Files.deleteIfExists(place);
      Files.copy(made.resolve(member.name() + end), place);
    }
  }
}
