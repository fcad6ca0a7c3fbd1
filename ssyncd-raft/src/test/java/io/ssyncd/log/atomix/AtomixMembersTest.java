package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.cluster.RaftMember;
import io.atomix.protocols.raft.cluster.impl.DefaultRaftMember;
import io.atomix.protocols.raft.protocol.ConfigureRequest;
import io.ssyncd.log.Audience;
import io.ssyncd.log.LogCluster;
import io.ssyncd.log.LogCluster.Node;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.MembersContract;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.atomix.codec.WireFormat;
import io.ssyncd.log.atomix.net.Transport;
import io.ssyncd.log.atomix.net.TransportIdentity;
import io.ssyncd.log.internal.LogMember;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Runs the membership contract tests against the Atomix implementation, and tests Atomix-specific
 * membership faults.
 */
@Execution(ExecutionMode.CONCURRENT)
@Tag("raft")
class AtomixMembersTest extends MembersContract {
  @TempDir Path clusterDirectory;

  private final FaultyNetwork network = new FaultyNetwork();

  @Override
  protected ReplicatedLog create(LogConfig config) {
    return new AtomixLog(config, AtomixLogTest.SMALL, network, null);
  }

  @Override
  protected void kill(ReplicatedLog log) {
    ((AtomixLog) log).abort();
  }

  /**
   * A wiped member has lost entries that it acknowledged. Its vote must not elect a member that
   * also lacks those entries (Raft paper, section 5.4.1).
   */
  @Test
  void wipedMemberDoesNotVoteForCandidateMissingCommittedEntries() throws Exception {
    try (LogCluster cluster =
        new LogCluster(clusterDirectory, 3, this::create, this::kill).startAll()) {
      Node leader = cluster.leader();
      String behind = cluster.followers().get(0).name();
      String wipedMember = cluster.followers().get(1).name();
      leader.propose("one");
      cluster.awaitConvergence();
      network.isolate(behind, cluster.names());
      leader.propose("two");
      cluster.kill(leader.name());
      cluster.kill(wipedMember);
      cluster.wipe(wipedMember);
      network.heal();
      Node back = cluster.start(wipedMember);
      await().atMost(LogCluster.TIMEOUT).until(() -> back.log().outside() != null);
      assertThat(back.log().outside()).contains("lost its Raft log").contains(leader.name());
      assertThatThrownBy(() -> cluster.node(behind).propose("three"))
          .as("no leader without the only one that holds the second entry")
          .hasCauseInstanceOf(LogUnavailableException.class);
      assertThat(cluster.all()).noneMatch(Node::isLeader);

      cluster.start(leader.name());
      cluster.leader().propose("four");
      cluster.awaitConvergence();
      assertThat(back.machine().entries()).startsWith("one", "two").endsWith("four");
    }
  }

  @Test
  void wipedMemberOfTwoMemberClusterCatchesUp() throws Exception {
    try (LogCluster cluster =
        new LogCluster(clusterDirectory, 2, this::create, this::kill).startAll()) {
      cluster.leader().propose("one");
      cluster.awaitConvergence();
      String wipedMember = cluster.followers().get(0).name();
      cluster.kill(wipedMember);
      cluster.wipe(wipedMember);
      await()
          .atMost(LogCluster.TIMEOUT)
          .until(() -> cluster.all().stream().noneMatch(node -> node.log().status().quorum()));
      Node back = cluster.start(wipedMember);
      cluster.leader().propose("two");
      cluster.awaitConvergence();
      assertThat(back.machine().entries()).containsExactly("one", "two");
    }
  }

  /** A process that knows the cluster name but was never added as a member is rejected. */
  @Test
  void rejectsNonMemberEvenIfItKnowsClusterName() throws Exception {
    try (LogCluster cluster =
        new LogCluster(clusterDirectory, 3, this::create, this::kill).startAll()) {
      LogConfig outsiderConfig = cluster.newMemberConfig("mallory", "m1", "m2", "m3");
      AtomixLog log = new AtomixLog(outsiderConfig, AtomixLogTest.SMALL, network, null);
      log.start(new io.ssyncd.log.RecordingMachine(), new io.ssyncd.log.RecordingListener());
      try {
        await().atMost(LogCluster.TIMEOUT).until(() -> log.outside() != null);
        assertThat(log.outside()).contains("ssyncdctl member add mallory");
        await()
            .atMost(LogCluster.TIMEOUT)
            .until(
                () -> ((AtomixLog) cluster.node("m1").log()).counters().get("net_strangers") > 2);
        for (Node node : cluster.all()) {
          assertThat(node.log().members())
              .extracting(member -> member.name())
              .isEqualTo(List.of("m1", "m2", "m3"));
        }
        cluster.leader().propose("undisturbed");
      } finally {
        log.abort();
      }
    }
  }

  @Test
  void addedMemberStillCountsTowardsQuorumSizeAfterRestart() throws Exception {
    try (LogCluster cluster =
        new LogCluster(clusterDirectory, 3, this::create, this::kill).startAll()) {
      LogConfig newcomer = cluster.newMemberConfig("m4", "m1");
      cluster.leader().log().addMember("m4", newcomer.self()).get();
      cluster.start(newcomer);
      await()
          .atMost(LogCluster.TIMEOUT)
          .until(
              () ->
                  cluster.all().stream()
                      .allMatch(
                          node ->
                              node.log().members().stream().filter(member -> member.voter()).count()
                                  == 4));
      List<String> all = List.of("m1", "m2", "m3", "m4");
      all.forEach(cluster::kill);
      cluster.start("m1");
      Node second = cluster.start("m2");
      // Two members are no quorum of the current four, although they would be a quorum of the three
      // in their static configuration.
      assertThatThrownBy(() -> second.propose("one"))
          .hasCauseInstanceOf(LogUnavailableException.class);
      cluster.start(newcomer);
      cluster.leader().propose("two");
      await()
          .atMost(Duration.ofSeconds(15))
          .until(() -> second.machine().entries().contains("two"));
    }
  }

  /**
   * A leader announces a membership change and crashes before replicating it. The next leader's
   * membership must replace the announced one.
   */
  @Test
  void followerDiscardsMembershipChangeThatNewLeaderLacks() throws Exception {
    try (LogCluster cluster =
        new LogCluster(clusterDirectory, 3, this::create, this::kill).startAll()) {
      cluster.leader().propose("one");
      cluster.awaitConvergence();
      cluster.names().forEach(cluster::kill);
      Transport fakeLeader = fakeLeaderTransport(cluster.config("m1"));
      fakeLeader.setRouter(FakeMembers.routerOf(cluster.config("m1")));
      fakeLeader.start();
      Node second;
      try {
        second = cluster.start("m2");
        ConfigureRequest change =
            ConfigureRequest.builder()
                .withTerm(1000)
                .withLeader(MemberId.from("m1"))
                .withIndex(5000)
                .withTime(System.currentTimeMillis())
                .withMembers(
                    new ArrayList<>(
                        List.of(
                            member("m1", RaftMember.Type.ACTIVE),
                            member("m2", RaftMember.Type.ACTIVE),
                            member("m3", RaftMember.Type.PROMOTABLE))))
                .build();
        await()
            .atMost(LogCluster.TIMEOUT)
            .ignoreExceptions()
            .until(
                () ->
                    fakeLeader
                            .sendRequest(
                                "m2",
                                "ssyncd-configure",
                                WireFormat.serializer().encode(change),
                                Duration.ofSeconds(1))
                            .get(2, TimeUnit.SECONDS)
                            .length
                        > 0);
        await().atMost(LogCluster.TIMEOUT).until(() -> voters(second).size() == 2);
      } finally {
        fakeLeader.stop(Duration.ofSeconds(1));
      }
      cluster.start("m3");
      await().atMost(LogCluster.TIMEOUT).until(() -> voters(second).size() == 3);
      assertThat(cluster.leader().name()).isEqualTo("m3");
      second.propose("two");
    }
  }

  private static List<String> voters(Node node) {
    return node.log().members().stream().filter(LogMember::voter).map(LogMember::name).toList();
  }

  private static RaftMember member(String name, RaftMember.Type type) {
    return new DefaultRaftMember(MemberId.from(name), type, Instant.now());
  }

  private static Transport fakeLeaderTransport(LogConfig config) {
    Map<String, TransportIdentity.MemberEndpoint> members = new HashMap<>();
    config
        .members()
        .forEach(
            (name, where) ->
                members.put(
                    name, new TransportIdentity.MemberEndpoint(where.host(), where.port())));
    return new Transport(
        new TransportIdentity(config.cluster(), config.member(), members, null, Audience.OPERATOR),
        List.of(),
        (from, to) -> true);
  }
}
