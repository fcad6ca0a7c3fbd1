package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.ssyncd.log.Durability;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogConfig.MemberAddress;
import io.ssyncd.log.LoopbackNetwork;
import io.ssyncd.log.RecordingListener;
import io.ssyncd.log.RecordingMachine;
import io.ssyncd.log.Role;
import io.ssyncd.log.atomix.pair.Introduced;
import io.ssyncd.log.atomix.pair.Introduction;
import io.ssyncd.log.atomix.roster.IdentityStore;
import io.ssyncd.log.internal.LogMember;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests how peers join a single-member cluster, and how a surviving member forms a new cluster on
 * its own.
 */
@Tag("raft")
@Tag("short")
class SingleMemberClusterTest {
  @TempDir Path dir;

  private final LoopbackNetwork network = LoopbackNetwork.findUnused();
  private final List<AtomixLog> started = new ArrayList<>();

  @AfterEach
  void stop() {
    started.forEach(AtomixLog::abort);
  }

  private MemberAddress address(int host) {
    return new MemberAddress(network.address(host), LoopbackNetwork.PORT, false);
  }

  private LogConfig config(
      String cluster,
      String name,
      SortedMap<String, MemberAddress> members,
      boolean forceNewCluster) {
    return new LogConfig(
            name,
            dir.resolve(name),
            cluster,
            members,
            Duration.ofMillis(500),
            Duration.ofMillis(100),
            Durability.OS)
        .withPlainText()
        .withPairing(new LogConfig.Pairing(Optional.empty(), forceNewCluster));
  }

  private AtomixLog start(LogConfig config) throws Exception {
    AtomixLog log = new AtomixLog(config, AtomixLogTest.SMALL);
    log.start(new RecordingMachine(), new RecordingListener());
    started.add(log);
    return log;
  }

  private AtomixLog startSingleMember(
      String cluster, String name, int host, boolean forceNewCluster) throws Exception {
    AtomixLog log =
        start(config(cluster, name, new TreeMap<>(Map.of(name, address(host))), forceNewCluster));
    await().atMost(Duration.ofSeconds(30)).until(() -> log.status().role() == Role.LEADER);
    return log;
  }

  private Introduced requestJoin(int host, String name, int to, String cluster) throws IOException {
    return new Introduction(Optional.ofNullable(cluster), name, address(host))
        .sendTo(new InetSocketAddress(network.address(to), LoopbackNetwork.PORT), Optional.empty());
  }

  private Introduced join(int host, String name, int to) {
    return await()
        .atMost(Duration.ofSeconds(30))
        .ignoreExceptions()
        .until(
            () -> requestJoin(host, name, to, null),
            joinResponse -> joinResponse.code() == Introduced.Code.MEMBER);
  }

  private static void propose(AtomixLog log, String text) throws Exception {
    log.propose(text.getBytes(java.nio.charset.StandardCharsets.UTF_8))
        .get(20, java.util.concurrent.TimeUnit.SECONDS);
  }

  private static List<String> names(AtomixLog log) {
    return log.members().stream().map(LogMember::name).toList();
  }

  private static void awaitVoters(AtomixLog log, int count) {
    await()
        .atMost(Duration.ofSeconds(30))
        .until(() -> log.members().stream().filter(LogMember::voter).count() == count);
  }

  @Test
  void promotionGivesAnIdentityToALogWithoutOne() throws Exception {
    AtomixLog old = startSingleMember("pair", "a", 1, /* forceNewCluster= */ false);
    propose(old, "before");
    old.close();
    Files.delete(dir.resolve("a").resolve(IdentityStore.FILE));

    AtomixLog promoted = startSingleMember("promoted", "a", 1, /* forceNewCluster= */ true);
    assertThat(promoted.identity()).isPresent();
    AtomixLog joined = start(config("promoted", "b", join(2, "b", 1).members(), false));
    awaitVoters(promoted, 2);
    propose(joined, "after");
    assertThat(joined.identity()).isEqualTo(promoted.identity());
  }

  @Test
  void founderWithADamagedLogFormsNoSecondCluster() throws Exception {
    LogConfig founder =
        new LogConfig("a", dir.resolve("a"), "grown", new TreeMap<>(Map.of("a", address(1))))
            .withPlainText();
    AtomixLog log = start(founder);
    await().atMost(Duration.ofSeconds(30)).until(() -> log.status().quorum());
    log.addMember("b", address(2)).join();
    log.close();
    Files.move(dir.resolve("a"), dir.resolve("a.damaged"));

    assertThatThrownBy(() -> start(founder))
        .hasMessageContainingAll("second cluster", "a, b", "a.damaged");
  }

  @Test
  void secondMemberJoinsAutomaticallyButThirdMustBeAddedByOperator() throws Exception {
    AtomixLog a = startSingleMember("pair-1", "host", 1, false);
    propose(a, "before");

    Introduced joinResponse = join(2, "host", 1);

    assertThat(joinResponse.name()).as("hosts may be called alike").isEqualTo("host-2");
    assertThat(joinResponse.cluster()).isEqualTo("pair-1");
    AtomixLog b =
        start(config(joinResponse.cluster(), joinResponse.name(), joinResponse.members(), false));
    awaitVoters(a, 2);
    propose(b, "from the second");
    Introduced third = requestJoin(3, "host", 1, null);
    assertThat(third.code()).isEqualTo(Introduced.Code.OPERATOR);
    assertThat(third.text()).contains("ssyncdctl member add host-3 " + address(3).text());
    assertThat(requestJoin(2, "any", 1, null).name())
        .as("a member that lost its directory")
        .isEqualTo("host-2");
    a.addMember("host-3", address(3)).get(20, java.util.concurrent.TimeUnit.SECONDS);
    assertThat(join(3, "host", 2).name()).isEqualTo("host-3");
  }

  /** A member that was removed can rejoin only when an operator adds it. */
  @Test
  void removedPeerCannotRejoinAutomatically() throws Exception {
    AtomixLog a = startSingleMember("pair-1", "a", 1, false);
    Introduced joinResponse = join(2, "b", 1);
    AtomixLog b =
        start(config(joinResponse.cluster(), joinResponse.name(), joinResponse.members(), false));
    awaitVoters(a, 2);
    a.removeMember("b", false).get(20, java.util.concurrent.TimeUnit.SECONDS);
    b.close();
    await().atMost(Duration.ofSeconds(30)).until(() -> names(a).equals(List.of("a")));

    assertThat(requestJoin(2, "b", 1, null).code()).isEqualTo(Introduced.Code.OPERATOR);
  }

  @Test
  void survivorCanRestartAsSingleMemberClusterAfterLeaderCrash() throws Exception {
    AtomixLog a = startSingleMember("pair-1", "a", 1, false);
    Introduced joinResponse = join(2, "b", 1);
    AtomixLog b =
        start(config(joinResponse.cluster(), joinResponse.name(), joinResponse.members(), false));
    awaitVoters(a, 2);
    awaitVoters(b, 2);
    for (int i = 0; i < 20; i++) {
      propose(a, "entry " + i);
    }
    a.abort();
    String identity = b.identity().orElseThrow();
    long term = b.status().term();
    long index = b.status().commitIndex();
    b.close();

    AtomixLog survivor = startSingleMember("pair-2", "b", 2, true);

    assertThat(names(survivor)).containsExactly("b");
    assertThat(survivor.identity().orElseThrow()).isNotEqualTo(identity);
    propose(survivor, "alone");
    assertThat(survivor.status().term()).isGreaterThan(term);
    assertThat(survivor.status().commitIndex()).isGreaterThan(index);

    Introduced refused = requestJoin(1, "a", 2, "pair-1");
    assertThat(refused.code()).isEqualTo(Introduced.Code.OTHER_CLUSTER);
    SortedMap<String, MemberAddress> both = new TreeMap<>(joinResponse.members());
    AtomixLog old = start(config("pair-1", "a", both, false));
    await()
        .atMost(Duration.ofSeconds(30))
        .until(() -> String.valueOf(old.outside()).contains("cluster pair-2, not pair-1"));
    assertThat(old.outside()).contains("aside, and start it again");
    assertThat(old.status().quorum()).isFalse();
    old.abort();

    Introduced empty = join(3, "a2", 2);
    AtomixLog back = start(config(empty.cluster(), empty.name(), empty.members(), false));
    awaitVoters(survivor, 2);
    assertThat(back.status().quorum()).isTrue();
    assertThat(back.identity()).isEqualTo(survivor.identity());
  }

  @Test
  void canForceNewClusterWhenDataDirectoryIsEmpty() throws Exception {
    AtomixLog log = startSingleMember("pair-1", "a", 1, true);
    propose(log, "first");
    assertThat(names(log)).containsExactly("a");
  }

  /**
   * A host name would make members run DNS queries for an untrusted peer, and a wildcard address
   * would make them connect to themselves.
   */
  @Test
  void rejectsJoinRequestWithoutUsableIpAddress() throws Exception {
    AtomixLog log = startSingleMember("pair-1", "a", 1, false);
    for (String host : List.of("0.0.0.0", "::", "example.org", "a b")) {
      Introduction joinRequest =
          new Introduction(Optional.empty(), "x", new MemberAddress(host, 7777, false));
      assertThatExceptionOfType(IOException.class)
          .isThrownBy(
              () ->
                  io.ssyncd.log.atomix.net.ClusterJoinClient.sendJoinRequest(
                      "x",
                      java.net.InetAddress.getByName(network.address(2)),
                      new InetSocketAddress(network.address(1), LoopbackNetwork.PORT),
                      Optional.empty(),
                      joinRequest.encode()));
    }
    assertThat(names(log)).containsExactly("a");
  }

  @Test
  void rejectsMalformedJoinMessages() {
    for (byte[] bytes :
        new byte[][] {{}, {9}, {1, 1}, {1, 0, 5, 'a'}, {1, 2, 1, 'a', 1, 'b'}, new byte[5000]}) {
      assertThatExceptionOfType(IllegalArgumentException.class)
          .isThrownBy(() -> Introduction.decodeJoinRequest(bytes));
      assertThatExceptionOfType(IllegalArgumentException.class)
          .isThrownBy(() -> Introduced.decodeJoinResponse(bytes));
    }
  }
}
