package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.log.LogCluster;
import io.ssyncd.log.LogCluster.Node;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogConfig.MemberAddress;
import io.ssyncd.log.ReplicaState;
import io.ssyncd.log.SharedKey;
import io.ssyncd.log.atomix.base.ChecksummedFile;
import io.ssyncd.log.atomix.roster.MemberList;
import io.ssyncd.log.atomix.storage.RaftConfigurationFile;
import io.ssyncd.log.internal.LogMember;
import io.ssyncd.log.tls.TestCertificates;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A majority of the current voters elects a leader, whatever changes some of them have missed. */
@Tag("raft")
class MissedMembershipChangeTest {
  @TempDir Path directory;
  private final FaultyNetwork network = new FaultyNetwork();
  private final SortedMap<String, MemberAddress> current = new TreeMap<>();
  private UnaryOperator<LogConfig> security = config -> config;
  private LogCluster cluster;

  @AfterEach
  void stopCluster() {
    cluster.close();
  }

  @ParameterizedTest
  @ValueSource(strings = {"plain", "tls", "key"})
  void votesForMemberThatWasAddedWhileItWasDown(String mode) throws Exception {
    if (mode.equals("tls")) {
      security =
          config -> config.withTls(TestCertificates.forMember(config.cluster(), config.member()));
    } else if (mode.equals("key")) {
      Path file = Files.writeString(directory.resolve("key"), "0123456789abcdef".repeat(4));
      SharedKey key =
          SharedKey.read(
              Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------")));
      security = config -> config.withKey(key);
    }
    form(3);
    cluster.kill("m3");
    replace("m1", "n1");
    commitOnAll("missed");
    cluster.kill("m2");

    // With its old setting, m3 can only reject n1.
    cluster.start("m3");
    Node added = cluster.node("n1");
    until(() -> added.log().outside() != null);
    assertThat(added.log().outside()).contains("missed a membership change", "cluster.members");
    assertThat(added.log().replicaState()).isEqualTo(ReplicaState.CUT_OFF);

    cluster.kill("m3");
    start("m3");
    assertAllCatchUp();
  }

  @Test
  void twoOfFiveMissTheReplacementOfAllOthers() throws Exception {
    form(5);
    cluster.kill("m4");
    cluster.kill("m5");
    for (int i = 1; i <= 3; i++) {
      replace("m" + i, "n" + i);
    }
    commitOnAll("missed");
    cluster.node("n3").log().snapshot().get();
    cluster.kill("n1");
    cluster.kill("n2");
    start("m4");
    start("m5");
    assertAllCatchUp();
  }

  @Test
  void findsUnknownLeaderThroughAnotherMember() throws Exception {
    form(3);
    cluster.kill("m3");
    replace("m1", "n1");
    onLeader(leader -> leader.log().transfer("n1"));
    commitOnAll("missed");
    cluster.start("m3");
    assertAllCatchUp();
  }

  @Test
  void missedMoveIsNoRemoval() throws Exception {
    form(3);
    cluster.kill("m3");
    current.put("m2", cluster.newMemberConfig("m2").self());
    onLeader(leader -> leader.log().transfer("m1"));
    onLeader(leader -> leader.log().addMember("m2", current.get("m2")));
    cluster.kill("m2");
    Node moved = start("m2");
    commitOnAll("missed");
    cluster.kill("m1");
    cluster.start("m3");
    until(() -> moved.log().outside() != null);
    assertThat(moved.log().replicaState()).isEqualTo(ReplicaState.CUT_OFF);
    cluster.kill("m3");
    start("m3");
    assertAllCatchUp();
  }

  @Test
  void votesAlthoughItMissedItsOwnPromotion() throws Exception {
    form(3);
    current.put("n1", cluster.newMemberConfig("n1").self());
    onLeader(leader -> leader.log().addMember("n1", current.get("n1")));
    commitOnAll("added");
    byte[] asLearner = RaftConfigurationFile.backupFile(directory.resolve("m1")).read();
    start("n1");
    awaitVoters();
    commitOnAll("promoted");
    cluster.kill("n1");
    RaftConfigurationFile.overwriteFileAndBackup(directory.resolve("n1"), asLearner);
    commitOnAll("missed");
    cluster.names().forEach(cluster::kill);

    assertThat(voters(start("n1"))).doesNotContain("n1");
    start("m1");
    start("m2");
    assertAllCatchUp();
  }

  @Test
  void leaderResendsTheVotersToARolledBackFollower() throws Exception {
    form(3);
    onLeader(leader -> leader.log().transfer("m2"));
    cluster.kill("m3");
    Path image = Files.createDirectory(directory.resolve("image"));
    try (var files = Files.newDirectoryStream(directory.resolve("m3"))) {
      for (Path file : files) {
        Files.copy(file, image.resolve(file.getFileName()));
      }
    }
    start("m3");
    replace("m1", "n1");
    for (int i = 0; i < 3 * AtomixLogTest.SMALL.segmentBytes() / 100_000; i++) {
      onLeader(leader -> leader.proposeAsync("x".repeat(100_000)));
    }
    commitOnAll("missed");
    onLeader(leader -> leader.log().snapshot());
    cluster.kill("m3");
    cluster.wipe("m3");
    Files.move(image, directory.resolve("m3"));
    start("m3");
    assertAllCatchUp();
  }

  /** The leader died after it changed the member list, and before it changed the voters. */
  @Test
  void completesInterruptedRemoval() throws Exception {
    form(4);
    commitOnAll("missed");
    long index = cluster.leader().log().status().commitIndex();
    cluster.kill("m4");
    commitOnAll("later");
    current.remove("m4");
    for (String name : current.keySet()) {
      cluster.kill(name);
      new ChecksummedFile(directory.resolve(name), "members", MemberList.MAX_BYTES)
          .write(new MemberList(index, current).encode());
    }
    for (String name : List.of("m2", "m3", "m4")) {
      cluster.start(name);
    }
    until(() -> cluster.node("m4").log().replicaState() == ReplicaState.REMOVED);
    onLeader(leader -> leader.proposeAsync("elected"));
  }

  /** The others need the vote of m4, which it must refuse. Only m4 itself can be elected. */
  @Test
  void completesInterruptedRemovalOfTheMemberWithTheLongestLog() throws Exception {
    form(4);
    commitOnAll("missed");
    onLeader(leader -> leader.log().transfer("m4"));
    commitOnAll("later");
    Node leaving = cluster.node("m4");
    long index = leaving.log().status().commitIndex();
    cluster.names().forEach(name -> network.isolate(name, cluster.names()));
    var unused = leaving.proposeAsync("only on m4");
    until(() -> !leaving.isLeader());
    current.remove("m4");
    for (String name : cluster.names()) {
      cluster.kill(name);
      new ChecksummedFile(directory.resolve(name), "members", MemberList.MAX_BYTES)
          .write(new MemberList(index, current).encode());
    }
    network.heal();
    for (String name : List.of("m2", "m3", "m4")) {
      cluster.start(name);
    }
    until(() -> cluster.node("m2").isLeader() || cluster.node("m3").isLeader());
    // The leader refuses every other change until the removal is complete.
    onLeader(leader -> leader.log().addMember("m2", current.get("m2")));
    assertThat(cluster.node("m4").log().replicaState()).isEqualTo(ReplicaState.REMOVED);
    cluster.kill("m4");
    assertAllCatchUp();
  }

  @Test
  void memberRemovedWhileCutOffNeitherRejoinsNorDisturbs() throws Exception {
    form(3);
    Node removed = cluster.followers().get(0);
    network.isolate(removed.name(), cluster.names());
    onLeader(leader -> leader.log().removeMember(removed.name(), false));
    network.heal();
    // A restarted member asks the removed one for its list, because its setting still names it.
    String restarted = cluster.leader().name();
    cluster.kill(restarted);
    cluster.start(restarted);
    onLeader(leader -> leader.proposeAsync("secret"));
    AtomixLog leader = (AtomixLog) cluster.leader().log();
    long term = leader.status().term();
    long rejected = leader.counters().get("net_strangers");
    until(() -> leader.counters().get("net_strangers") > rejected + 10);
    until(() -> removed.log().replicaState() == ReplicaState.REMOVED);
    assertThat(leader.status().term()).isEqualTo(term);
    assertThat(leader.members()).hasSize(2);
    assertThat(removed.machine().entries()).doesNotContain("secret");

    onLeader(node -> node.log().addMember(removed.name(), current.get(removed.name())));
    commitOnAll("added again");
    assertThat(leader.status().term()).isEqualTo(term);
  }

  private void form(int size) throws Exception {
    cluster =
        new LogCluster(
            directory,
            size,
            config -> new AtomixLog(security.apply(config), AtomixLogTest.SMALL, network, null),
            log -> ((AtomixLog) log).abort());
    current.putAll(cluster.startAll().config("m1").members());
    until(
        () ->
            cluster.names().stream()
                .noneMatch(name -> AtomixLog.knownMembers(directory.resolve(name)).isEmpty()));
  }

  /** Starts a member whose setting names the current members. */
  private Node start(String name) throws Exception {
    LogConfig like = cluster.config("m1");
    return cluster.start(
        new LogConfig(
                name,
                directory.resolve(name),
                like.cluster(),
                new TreeMap<>(current),
                like.electionTimeout(),
                like.heartbeat(),
                like.durability())
            .withPlainText());
  }

  private void replace(String old, String added) throws Exception {
    current.put(added, cluster.newMemberConfig(added).self());
    onLeader(leader -> leader.log().addMember(added, current.get(added)));
    start(added);
    awaitVoters();
    onLeader(leader -> leader.log().removeMember(old, false));
    current.remove(old);
    cluster.kill(old);
  }

  private void assertAllCatchUp() {
    commitOnAll("afterwards");
    awaitVoters();
    for (Node node : cluster.all()) {
      assertThat(node.machine().entries()).contains("missed");
      assertThat(node.log().members()).hasSize(current.size());
      assertThat(node.log().outside()).isNull();
    }
  }

  private void awaitVoters() {
    until(
        () ->
            cluster.all().stream()
                .allMatch(
                    node ->
                        node.log().status().quorum()
                            && voters(node).equals(List.copyOf(current.keySet()))));
  }

  private static List<String> voters(Node node) {
    return node.log().members().stream().filter(LogMember::voter).map(LogMember::name).toList();
  }

  private void commitOnAll(String entry) {
    onLeader(leader -> leader.proposeAsync(entry));
    cluster.awaitConvergence();
  }

  private void onLeader(Function<Node, CompletableFuture<?>> request) {
    await()
        .atMost(LogCluster.TIMEOUT)
        .ignoreExceptions()
        .untilAsserted(() -> request.apply(cluster.leader()).get());
  }

  private static void until(Callable<Boolean> condition) {
    await().atMost(LogCluster.TIMEOUT).until(condition);
  }
}
