package io.ssyncd.embed;

import static io.ssyncd.embed.RecoveryRig.TIMEOUT;
import static io.ssyncd.embed.RecoveryRig.await;
import static io.ssyncd.embed.RecoveryRig.map;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.log.LogConfig.MemberAddress;
import io.ssyncd.log.tls.Authority;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The member n1 lists only itself. Each member has its own port, so none can be guessed. */
@Tag("library")
class SoleFounderTest {
  private static final Duration LEASE_TIME = Duration.ofMinutes(5);

  @TempDir Path directory;
  private RecoveryRig rig;
  private Consumer<ClusterMember.Builder> security = builder -> {};

  @BeforeEach
  void createRig() {
    rig = new RecoveryRig(directory, 3);
  }

  @AfterEach
  void stopCluster() {
    rig.close();
  }

  private MemberAddress address(int number) {
    MemberAddress usual = MemberAddresses.parseListenAddress(rig.address("n" + number));
    return new MemberAddress(usual.host(), usual.port() + number);
  }

  /** Starts a member that lists itself and those with lower numbers. */
  private ClusterMember start(int number) throws Exception {
    List<String> members = new ArrayList<>();
    for (int each = 1; each <= number; each++) {
      members.add("n" + each + "=" + address(each).text());
    }
    return rig.start(
        "n" + number, security.andThen(builder -> builder.members(members.toArray(String[]::new))));
  }

  private void growTo(int size) throws Exception {
    ClusterMember founder = start(1);
    founder.awaitLeader(TIMEOUT);
    for (int number = 2; number <= size; number++) {
      founder.node().addMember("n" + number, address(number)).join();
      start(number).awaitLeader(TIMEOUT);
      awaitVoters(number);
    }
    map(founder).put("owner", "alice").join();
  }

  private void awaitVoters(int count) {
    for (ClusterMember member : rig.running.values()) {
      await(() -> member.raft.members().stream().filter(each -> each.voter()).count() == count);
    }
  }

  private void useTls() throws Exception {
    Path certificates = directory.resolve("tls");
    Authority authority = Authority.create(certificates, "flags");
    for (String name : rig.names()) {
      authority.issue(name, 30, certificates);
    }
    security = builder -> builder.tls(certificates);
  }

  @Test
  void rejoinsItsFormerPeersAndGrantsNoHeldLease() throws Exception {
    growTo(3);
    Lease held = rig.member("n2").tryAcquire("job", LEASE_TIME).join().orElseThrow();
    rig.moveAside("n1");
    security = builder -> builder.requestTimeout(TIMEOUT);

    ClusterMember founder = start(1);

    assertThat(founder.tryAcquire("job", LEASE_TIME).join()).isEmpty();
    assertThat(map(founder).getLatest("owner").join()).contains("alice");
    assertThat(held.isValid()).isTrue();
    assertThat(founder.raft.identity()).isEqualTo(rig.member("n2").raft.identity());
    rig.awaitWarning("n1", "members-differ");
  }

  @Test
  void rejoinsAPeerThatHasNoQuorumWithoutIt() throws Exception {
    useTls();
    growTo(2);
    rig.moveAside("n1");

    ClusterMember founder = start(1);

    founder.awaitLeader(TIMEOUT);
    assertThat(map(founder).get("owner")).contains("alice");
  }

  @Test
  void formsANewClusterWhileANewHostWaitsToBeAdded() throws Exception {
    ClusterMember waiting = start(2);
    ClusterMember founder = start(1);

    assertThat(founder.awaitLeader(TIMEOUT)).isEqualTo("n1");
    assertThat(rig.awaitWarning("n1", "cluster-differs")).contains("If they are new, add them");
    map(founder).put("owner", "alice").join();

    founder.node().addMember("n2", address(2)).join();
    waiting.awaitLeader(TIMEOUT);
    assertThat(map(waiting).get("owner")).contains("alice");
  }

  @Test
  void stopsCommittingWhenItsFormerClusterAppearsLater() throws Exception {
    useTls();
    growTo(3);
    rig.crash("n2", "n3");
    rig.moveAside("n1");
    security = security.andThen(builder -> builder.requestTimeout(Duration.ofSeconds(2)));
    ClusterMember founder = start(1);
    founder.awaitLeader(TIMEOUT);

    start(2);
    start(3);

    await(() -> founder.leadership().leader().isEmpty());
    assertThat(rig.awaitWarning("n1", "cluster-differs")).contains("former peers n2 and n3");
    assertThatThrownBy(() -> founder.tryAcquire("job", LEASE_TIME).join())
        .hasCauseInstanceOf(NotAppliedException.class)
        .hasMessageContaining("move its data directory aside");
    assertThatThrownBy(() -> founder.raft.barrier().join()).hasMessageContaining("second cluster");

    rig.moveAside("n1");
    start(1).awaitLeader(TIMEOUT);
    assertThat(map(rig.member("n1")).get("owner")).contains("alice");
  }
}
