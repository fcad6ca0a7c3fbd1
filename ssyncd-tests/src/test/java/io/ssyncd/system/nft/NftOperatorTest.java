package io.ssyncd.system.nft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.system.JsonSchema;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.Cluster;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.Command;
import io.ssyncd.testkit.L4Farm;
import io.ssyncd.testkit.Member;
import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** What {@code ssyncdctl} says and does of nftables maps, on real kernels. */
@Tag("long")
@ExtendWith(ShowsLogsOnFailure.class)
class NftOperatorTest {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final String MAP = "inet shop clients4";

  /** As kube-proxy calls them: a set, and slashes in its name. */
  private static final String SET = "ip kube affinity-X/shop/tcp";

  @TempDir static Path dir;
  private static BalancerNetwork network;
  private static Cluster cluster;
  private static Member leader;
  private static Member follower;

  @BeforeAll
  static void start() throws Exception {
    assumeTrue(NetworkNamespace.allowed(), "root makes network namespaces");
    network = BalancerNetwork.of(3);
    for (NetworkNamespace balancer : network.namespaces()) {
      L4Farm.load(balancer, NftExample.RULES);
      balancer.run("nft", "add table ip kube");
      balancer.run("nft", "add set", SET, "{ type ipv4_addr; flags dynamic,timeout; timeout 3h; }");
      balancer.run("nft", "add chain ip kube in { type filter hook input priority 0; }");
      balancer.run("nft", "add rule ip kube in ip saddr @" + SET.split(" ")[2] + " accept");
      balancer.run("sysctl", "-qw", "net.ipv4.ip_forward=1");
    }
    cluster =
        ClusterSpec.in(dir)
            .on(network.hosts())
            .environment(
                "SSYNCD_JAVA_OPTS", "-XX:TieredStopAtLevel=1 -Dssyncd.log.segment-bytes=1048576")
            .line(NftExample.section())
            .line("nft.maps = [\"inet shop clients*\", \"ip kube affinity-*\"]")
            .line("nft.materialise = on-promotion")
            .build();
    leader = cluster.start().awaitLeader();
    follower = cluster.followers().get(0);
  }

  @BeforeEach
  void someClients() throws Exception {
    leader.ctl("clear", "nft", "--yes").ok();
    network.of(leader).run("nft", "add element", MAP, "{ 10.9.1.1 : 0x200, 10.9.1.2 : 0x201 }");
    network.of(leader).run("nft", "add element", SET, "{ 10.9.1.1 }");
    cluster.awaitCount("nft", MAP, 2);
    cluster.awaitCount("nft", SET, 1);
  }

  @AfterAll
  static void stop() throws Exception {
    if (cluster != null) {
      cluster.close();
    }
    if (network != null) {
      network.close();
    }
  }

  @Test
  void elementsAreShownFoundAndFollowed() throws IOException {
    assertThat(follower.ctl("count", "nft").ok().out())
        .isEqualTo("# " + MAP + ": 2\n# " + SET + ": 1\n\n");
    assertThat(follower.ctl("show", "nft", "inet", "shop", "clients4").ok().out())
        .matches(
            "# inet shop clients4\n"
                + " 10\\.9\\.1\\.1 -> 0x200, 5\\d\\d s left\n"
                + " 10\\.9\\.1\\.2 -> 0x201, 5\\d\\d s left\n\n");
    assertThat(follower.ctl("show", "nft", SET).ok().out())
        .matches("# " + SET + "\n 10\\.9\\.1\\.1: 10\\d\\d\\d s left\n\n");
    assertThat(follower.ctl("find", "10.9.1.1").ok().out())
        .contains("nft " + MAP + ", key 10.9.1.1\n  -> 0x200, ")
        .contains("nft " + SET + ", key 10.9.1.1\n")
        .contains("  assigned at log index ");
    assertThat(follower.ctl("history", "10.9.1.2").ok().out()).contains("  put     -> 0x201, ");
    assertThat(follower.ctl("diff", leader.name(), follower.name()).ok().out()).contains(MAP);
    assertThat(follower.ctl("top", "--once").ok().out())
        .contains("nft " + MAP)
        .containsPattern("(?m)^inet shop clients4 .* 0x200 +1$");
    assertThat(follower.ctl("status").ok().out()).contains("nft (all maps)", "nft " + MAP);
  }

  @Test
  void aStandbyThatLostItsRulesFailsTheStatusOfEveryMember() throws Exception {
    network.of(follower).run("nft", "flush table inet shop");
    try {
      for (Member member : cluster.members()) {
        cluster.awaitThat(
            member.name() + " reports it",
            () ->
                member
                    .ctl("-o", "json", "status")
                    .out()
                    .contains("no active rule uses the map " + MAP));
      }
      assertThat(leader.ctl("health").exit()).isEqualTo(1);
    } finally {
      L4Farm.load(network.of(follower), NftExample.RULES);
    }
    for (Member member : cluster.members()) {
      cluster.awaitThat(member.name() + " is healthy", () -> member.ctl("health").exit() == 0);
    }
  }

  @Test
  void ofAMapThatNobodyHasItIsSaidThatThereIsNothing() {
    for (String verb : List.of("show", "count")) {
      assertThat(follower.ctl(verb, "nft", MAP).ok().err()).isEmpty();
      assertThat(follower.ctl(verb, "nft", "inet shop typo").ok().err())
          .contains("no records", "inet shop typo");
    }
  }

  @Test
  void itsDocumentsAreAsTheManualSays() throws IOException {
    assertThat(checked("show nft", "show", "nft").path("items")).hasSize(3);
    checked("count", "count", "nft");
    checked("find", "find", "10.9.1.1");
    checked("history", "history", "10.9.1.1");
    checked("diff", "diff", leader.name(), follower.name());
    checked("top", "top", "--once");
    checked("status", "status");
    checked("write", "write", "nft", "--dry-run");
    checked("purge", "purge", "--address", "10.9.1.2", "--yes");
    checked("clear", "clear", "nft", "--yes");
  }

  private JsonNode checked(String section, String... verb) throws IOException {
    List<String> arguments = new ArrayList<>(List.of("-o", "json"));
    arguments.addAll(List.of(verb));
    Command.Result answer = follower.ctl(arguments.toArray(String[]::new)).ok();
    JsonNode document = JSON.readTree(answer.out());
    JsonSchema.of(section).check(document);
    return document;
  }

  @Test
  void whatIsPurgedAndClearedGoesOutOfEveryKernel() {
    follower.ctl("write", "nft").ok();
    cluster.awaitThat("in the follower's kernel", () -> holds(follower, "10.9.1.1"));

    assertThat(follower.ctl("purge", "--address", "10.9.1.1", "--yes").ok().out())
        .startsWith("purged 2 records: ")
        .doesNotContain("NOT");
    cluster.awaitThat(
        "out of all kernels",
        () -> cluster.members().stream().noneMatch(m -> holds(m, "10.9.1.1")));
    assertThat(holds(leader, "10.9.1.2")).isTrue();

    assertThat(leader.ctl("clear", "nft", MAP, "--yes").ok().err())
        .contains("map " + MAP + ": 1 elements removed");
    cluster.awaitThat(
        "all maps are empty",
        () -> cluster.members().stream().noneMatch(m -> holds(m, "10.9.1.2")));
    cluster.awaitCount("nft", MAP, 0);
  }

  @Test
  void aDryRunSaysWhatAWriteDoes() throws Exception {
    assertThat(follower.ctl("write", "nft", MAP, "--dry-run").ok().err())
        .contains("nft " + MAP + ": 2 to write", "would write ");
    assertThat(holds(follower, "10.9.1.1")).isFalse();

    assertThat(follower.ctl("write", "nft").ok().out()).isEqualTo("nft data written\n");
    assertThat(holds(follower, "10.9.1.1")).isTrue();
  }

  @Test
  void whatComesWhileNobodyCollectsIsCollectedLater() throws Exception {
    assertThat(leader.ctl("stop", "nft").ok().out()).isEqualTo("stopping nft sync service\n\n");
    network.of(leader).run("nft", "add element", MAP, "{ 10.9.1.3 : 0x200 }");
    cluster.awaitThat("who takes over does not write them", () -> follower.warns("not-written"));
    assertThat(follower.ctl("health").ok().out()).isEqualTo("healthy\n");

    leader.ctl("start", "nft").ok();
    cluster.awaitCount("nft", MAP, 3);
    assertThat(follower.warns("not-written")).isFalse();
  }

  private static boolean holds(Member member, String client) {
    try {
      return network.of(member).run("nft", "list ruleset").contains(client + " expires");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }
}
