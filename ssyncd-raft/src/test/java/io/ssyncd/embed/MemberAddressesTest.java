package io.ssyncd.embed;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.LoopbackNetwork;
import io.ssyncd.log.atomix.AtomixLog;
import io.ssyncd.log.internal.LogMember;
import io.ssyncd.log.net.OwnHostsFile;
import io.ssyncd.log.tls.Authority;
import io.ssyncd.node.Warning;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests clusters whose members move, use host names, or run behind address translation. */
@Execution(ExecutionMode.CONCURRENT)
@Tag("library")
class MemberAddressesTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private final LoopbackNetwork network = LoopbackNetwork.findUnused();
  private final Map<String, ClusterMember> running = new TreeMap<>();

  @TempDir Path directory;

  @AfterEach
  void stopMembers() {
    crashAll();
  }

  @ParameterizedTest(name = "{0}")
  @CsvSource({
    "all move, 11, 12, 13",
    "all rotate, 2, 3, 1",
    "one takes a vacated address, 2, 12, 3"
  })
  void recoversFromTheUpdatedConfigurationAndCommitsTheNewAddresses(
      String description, int first, int second, int third) throws Exception {
    startAll(addresses(1, 2, 3));
    flags("n1").put("dark-mode", "on").join();
    crashAll();

    List<String> moved = addresses(first, second, third);
    startAll(moved);

    assertThat(flags("n3").getLatest("dark-mode").join()).as(description).contains("on");
    awaitCommittedAddresses(moved);
    for (String name : running.keySet()) {
      await(() -> assertThat(warnings(name)).doesNotContain("members-differ"));
    }
  }

  @Test
  void addMemberMovesAMemberWhileTheOtherConfigurationsAreStale() throws Exception {
    startAll(addresses(1, 2, 3));
    List<String> moved = addresses(1, 2, 13);
    running
        .get("n1")
        .node()
        .addMember("n3", new LogConfig.MemberAddress(network.address(13), LoopbackNetwork.PORT))
        .join();
    awaitCommittedAddresses(moved);
    // Until it moves, n3 stays reachable at its configured address.
    flags("n3").put("dark-mode", "on").join();

    running.get("n3").close();
    start(builder("n3", moved)).awaitLeader(TIMEOUT);

    assertThat(flags("n3").getLatest("dark-mode").join()).contains("on");
    awaitCommittedAddresses(moved);
    assertThat(warnings("n1")).contains("members-differ");
  }

  @Test
  void singleMemberCommitsItsNewAddress() throws Exception {
    startAll(addresses(1));
    crashAll();

    startAll(addresses(11));

    awaitCommittedAddresses(addresses(11));
  }

  @Test
  @ExtendWith(OwnHostsFile.class)
  void memberRejoinsAfterItsHostNameGetsAnotherAddress() throws Exception {
    List<String> names = List.of("n1.test:7777", "n2.test:7777", "n3.test:7777");
    publishHosts(1, 2, 3);
    startAll(names);
    flags("n1").put("dark-mode", "on").join();
    running.get("n3").close();

    publishHosts(1, 2, 33);
    start(builder("n3", names)).awaitLeader(TIMEOUT);

    assertThat(flags("n3").get("dark-mode")).contains("on");
  }

  @Test
  @ExtendWith(OwnHostsFile.class)
  void memberStartsBeforeItsNameResolves() throws Exception {
    List<String> names = List.of("n1.test:7777", "n2.test:7777");
    publishHosts(1);
    start(builder("n1", names));
    start(builder("n2", names));
    await(() -> assertThat(warnings("n2")).contains("not-listening"));

    publishHosts(1, 2);

    running.get("n2").awaitLeader(TIMEOUT);
    await(() -> assertThat(warnings("n2")).doesNotContain("not-listening"));
  }

  @Test
  void tlsMembersBehindAddressTranslationFormAClusterIfAllAddressesAreAllowed() throws Exception {
    Authority authority = Authority.create(directory, "flags");
    authority.issue("n1", 1, directory);
    authority.issue("n2", 1, directory);
    try (TcpProxy first =
            new TcpProxy(network.address(11), network.address(1), network.address(99));
        TcpProxy second =
            new TcpProxy(network.address(12), network.address(2), network.address(99))) {
      List<String> proxies = List.of(first.address(), second.address());
      start(builder("n1", proxies).tls(directory).listen(address(1)).allow("0.0.0.0/0", "::/0"));
      start(builder("n2", proxies).tls(directory).listen(address(2)));
      await(
          () -> assertThat(running.get("n2").raft.counters().get("net_not_allowed")).isPositive());
      assertThat(running.get("n1").leadership().leader()).isEmpty();

      running.get("n2").close();
      start(builder("n2", proxies).tls(directory).listen(address(2)).allow(network.address(99)));

      running.get("n1").awaitLeader(TIMEOUT);
      flags("n2").put("dark-mode", "on").join();
      assertThat(flags("n1").getLatest("dark-mode").join()).contains("on");
      crashAll();
    }
  }

  @Test
  void addressThatIsNotLocalNeedsAListenAddress() throws Exception {
    List<String> forwarded = List.of("192.0.2.1:7777");
    assertThatThrownBy(() -> builder("n1", forwarded).start())
        .isInstanceOf(LogRefusedException.class)
        .hasMessageContainingAll("Cannot listen on 192.0.2.1:7777", "listen(...)");

    ClusterMember member = start(builder("n1", forwarded).listen(address(1)));

    assertThat(member.awaitLeader(TIMEOUT)).isEqualTo("n1");
    assertThat(member.raft.members()).extracting(LogMember::address).isEqualTo(forwarded);
  }

  @Test
  void builderRejectsInvalidAddressesAndAllowingEveryoneInPlainText() {
    ClusterMember.Builder builder = builder("n1", addresses(1));

    assertThatThrownBy(() -> builder.listen("7777")).hasMessageContaining("HOST:PORT");
    assertThatThrownBy(() -> builder.listen("0.0.0.0:65536")).hasMessageContaining("HOST:PORT");
    assertThatThrownBy(() -> builder.allow("example.test")).hasMessageContaining("CIDR");
    for (String everyone : List.of("0.0.0.0/0", "::/0")) {
      assertThatThrownBy(() -> builder.allow(everyone).start())
          .isInstanceOf(IllegalStateException.class)
          .hasMessageContaining("tls(...)");
    }
  }

  private String address(int host) {
    return network.address(host) + ":" + LoopbackNetwork.PORT;
  }

  private List<String> addresses(int... hosts) {
    return IntStream.of(hosts).mapToObj(this::address).toList();
  }

  /** Gives {@code n1.test}, {@code n2.test} and so on these addresses. */
  private void publishHosts(int... hosts) throws IOException {
    List<String> lines = new ArrayList<>();
    for (int host : hosts) {
      lines.add(network.address(host) + " n" + (lines.size() + 1) + ".test");
    }
    OwnHostsFile.publish(lines);
  }

  private ClusterMember.Builder builder(String name, List<String> addresses) {
    return ClusterMember.builder("flags", name)
        .members(
            IntStream.range(0, addresses.size())
                .mapToObj(i -> "n" + (i + 1) + "=" + addresses.get(i))
                .toArray(String[]::new))
        .directory(directory.resolve(name))
        .requestTimeout(TIMEOUT)
        .plainText();
  }

  private ClusterMember start(ClusterMember.Builder builder) throws LogRefusedException {
    ClusterMember member = builder.start();
    running.put(member.name(), member);
    return member;
  }

  private void startAll(List<String> addresses) throws Exception {
    for (int i = 1; i <= addresses.size(); i++) {
      start(builder("n" + i, addresses));
    }
    for (ClusterMember member : running.values()) {
      member.awaitLeader(TIMEOUT);
    }
  }

  private void crashAll() {
    running.values().forEach(ClusterMember::crash);
    running.clear();
  }

  private ReplicatedMap<String, String> flags(String member) {
    return running.get(member).map("flags", Codec.UTF8, Codec.UTF8);
  }

  private List<String> warnings(String member) {
    return running.get(member).node().status().warnings().stream().map(Warning::code).toList();
  }

  private void awaitCommittedAddresses(List<String> expected) {
    for (String name : running.keySet()) {
      await(
          () ->
              assertThat(AtomixLog.knownMembers(directory.resolve(name).resolve("log")).values())
                  .extracting(LogConfig.MemberAddress::text)
                  .isEqualTo(expected));
    }
  }

  private static void await(ThrowingRunnable assertion) {
    Awaitility.await().atMost(TIMEOUT).untilAsserted(assertion);
  }
}
