package io.ssyncd.embed;

import static io.ssyncd.embed.RecoveryRig.await;
import static io.ssyncd.embed.RecoveryRig.contents;
import static io.ssyncd.embed.RecoveryRig.map;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.log.LogConfig.MemberAddress;
import io.ssyncd.log.atomix.roster.IdentityStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("library")
class ClusterIdentityTest {
  @TempDir Path directory;
  private RecoveryRig rig;

  @BeforeEach
  void formCluster() throws Exception {
    rig = new RecoveryRig(directory, 3);
    rig.start("n1", "n2", "n3");
    rig.awaitLeader("n1");
    for (int i = 0; i < 30; i++) {
      map(rig.member("n1")).put("owner", "alice").join();
    }
    rig.awaitLeader("n2", "n3");
  }

  @AfterEach
  void stopCluster() {
    rig.close();
  }

  private String identity(String name) {
    return rig.member(name).raft.identity().orElse(null);
  }

  /** Leaves the directory as a release without identities would have written it. */
  private void removeIdentity(String name) throws IOException {
    rig.crash(name);
    Files.delete(rig.directory(name).resolve("log").resolve(IdentityStore.FILE));
  }

  private void formSecondClusterAndStartOldMember() throws Exception {
    rig.crash("n1");
    rig.moveAside("n2", "n3");
    rig.start("n2", "n3");
    rig.awaitLeader("n2", "n3");
    map(rig.member("n2")).put("owner", "bob").join();
    rig.start("n1");
  }

  @Test
  void membersWithDifferentHistoriesRejectEachOtherUntilTheOperatorChoosesOne() throws Exception {
    String first = identity("n1");
    formSecondClusterAndStartOldMember();

    for (String name : rig.names()) {
      assertThat(rig.awaitWarning(name, "cluster-differs"))
          .contains(first, identity("n2"), "move their data directories aside");
    }
    rig.crash("n2");
    rig.start("n2");
    rig.awaitLeader("n2", "n3");
    assertThat(map(rig.member("n3")).getLatest("owner").join()).contains("bob");
    assertThatThrownBy(() -> rig.member("n1").awaitLeader(Duration.ZERO))
        .hasMessageContaining("history of another cluster");

    // A member without a log takes no side while one member of each history runs.
    rig.moveAside("n2");
    rig.start("n2");
    assertThat(rig.awaitWarning("n2", "not-a-member")).contains("different clusters");

    rig.moveAside("n3");
    rig.start("n3");
    rig.awaitLeader("n1", "n2", "n3");
    for (String name : rig.names()) {
      assertThat(contents(rig.member(name))).isEqualTo(Map.of("owner", "alice"));
      assertThat(identity(name)).isEqualTo(identity("n1"));
      await(() -> rig.warning(name, "cluster-differs").isEmpty());
    }
  }

  /** The data volumes of two hosts are not mounted at first, and return later. */
  @Test
  void laggingSurvivorContinuesUnderAnIdentityThatRejectsTheOldDirectories() throws Exception {
    String first = identity("n1");
    rig.crash("n3");
    rig.awaitLeader("n1", "n2");
    map(rig.member("n1")).put("owner", "bob").join();
    rig.crash("n1", "n2");
    Path volume = Files.move(rig.directory("n1"), directory.resolve("volume"));
    rig.moveAside("n2");
    rig.start("n3", "n1", "n2");
    rig.awaitLeader("n1", "n2", "n3");
    map(rig.member("n1")).put("owner", "carol").join();
    assertThat(identity("n3")).isNotEqualTo(first).isEqualTo(identity("n1"));

    rig.moveAside("n1");
    Files.move(volume, rig.directory("n1"));
    rig.start("n1");
    rig.names().forEach(name -> rig.awaitWarning(name, "cluster-differs"));
    assertThat(contents(rig.member("n1"))).isEqualTo(Map.of("owner", "bob"));
  }

  @Test
  void clusterFormedWithAnIdentityRejectsALogWithoutOne() throws Exception {
    removeIdentity("n1");
    formSecondClusterAndStartOldMember();

    assertThat(rig.awaitWarning("n1", "cluster-differs")).contains("n1 has no identity");
    assertThat(rig.awaitWarning("n2", "cluster-differs")).contains("n1 has no identity");
    assertThat(identity("n1")).isNull();
    assertThat(rig.member("n1").leadership().leader()).isEmpty();
  }

  @Test
  void existingClusterCommitsAnIdentityOnlyOnceAllMembersRespond() throws Exception {
    rig.crash("n1", "n2", "n3");
    for (String name : rig.names()) {
      removeIdentity(name);
    }
    rig.start("n1", "n2");
    rig.awaitLeader("n1", "n2");
    // The identity must list every member's directory.
    Awaitility.await()
        .during(Duration.ofMillis(1500))
        .until(() -> identity("n1") == null && identity("n2") == null);
    assertThatThrownBy(() -> rig.member("n1").tryAcquire("job", Duration.ofMinutes(1)).join())
        .cause()
        .isInstanceOf(NotAppliedException.class)
        .hasMessageContaining("start or remove the missing members");
    map(rig.member("n1")).put("owner", "alice").join();

    rig.start("n3");
    await(() -> rig.names().stream().allMatch(name -> identity(name) != null));
    assertThat(identity("n1")).isEqualTo(identity("n2")).isEqualTo(identity("n3"));
    assertThat(rig.member("n1").tryAcquire("job", Duration.ofMinutes(1)).join()).isPresent();

    // A member that stopped before it had applied the identity learns it from the others.
    rig.crash("n3");
    new IdentityStore(rig.directory("n3").resolve("log")).setIdentity(null);
    rig.start("n3");
    rig.awaitLeader("n3");
    assertThat(identity("n3")).isEqualTo(identity("n1"));
    assertThat(contents(rig.member("n3"))).isEqualTo(Map.of("owner", "alice"));
  }

  @Test
  void wipedAddedAndRemovedMembersGetTheIdentityOfTheirCluster() throws Exception {
    String identity = identity("n1");
    rig.moveAside("n2");
    rig.start("n2");
    rig.awaitLeader("n2");

    rig.member("n1").node().removeMember("n3", /* force= */ false).join();
    rig.crash("n3");
    String[] address = rig.address("n3").split(":");
    int port = Integer.parseInt(address[1]);
    await(
        () ->
            rig.member("n1")
                .node()
                .addMember("n3", new MemberAddress(address[0], port))
                .handle((done, error) -> error == null)
                .join());
    rig.start("n3");
    await(() -> rig.member("n3").leadership().leader().isPresent());

    rig.giveNewAddress("n4");
    String[] added = rig.address("n4").split(":");
    rig.start("n4");
    await(
        () ->
            rig.member("n1")
                .node()
                .addMember("n4", new MemberAddress(added[0], port, /* witness= */ true))
                .handle((done, error) -> error == null)
                .join());
    rig.awaitLeader("n3", "n4");
    for (String name : rig.names()) {
      assertThat(identity(name)).as(name).isEqualTo(identity);
      assertThat(contents(rig.member(name))).isEqualTo(Map.of("owner", "alice"));
    }
  }
}
