package io.ssyncd.directories.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.data.stream.DataPort;
import io.ssyncd.directories.DirectoryConfig;
import io.ssyncd.directories.DirectoryConfigs;
import io.ssyncd.directories.DirectoryNetwork;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.tls.Authority;
import io.ssyncd.log.tls.TlsFiles;
import io.ssyncd.node.ClusterLink;
import io.ssyncd.session.Bytes;
import java.io.DataInputStream;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The balancers a and b and the witness w share one address, and each has another data port. No
 * member is reachable on the cluster port, so there is no quorum.
 */
@Tag("directories")
class DirectoryPeersTest {
  private static final List<String> NAMES = List.of("a", "b", "w");
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  @TempDir static Path directory;
  private final SortedMap<String, Bytes> notices = new ConcurrentSkipListMap<>();
  private final List<DataPort> ports = new ArrayList<>();

  @BeforeAll
  static void issueCertificates() throws IOException {
    Authority authority = Authority.create(directory, "test");
    for (String name : NAMES) {
      authority.issue(name, 1, directory);
    }
  }

  @AfterEach
  void closePorts() {
    ports.forEach(port -> port.stopServing(DataPort.DIRECTORIES));
  }

  @Test
  void admitsOnlyTheMembersThatTheServerLists() throws IOException {
    start("a", "id", config("a", "w"));
    try (DirectoryNetwork witness =
            start("w", "id", config("a", "w")).openNetwork(config("a", "w"));
        DirectoryNetwork unlisted = start("b", "id", config()).openNetwork(config())) {
      assertThat(witness.peers()).containsExactly("a");
      assertThat(echo(witness, "a", TIMEOUT)).hasSize(DirectoryNetwork.MAX_REQUEST_BYTES);
      assertThat(unlisted.peers()).as("all other balancers").containsExactly("a");
      assertThatThrownBy(() -> echo(unlisted, "a", TIMEOUT))
          .hasMessageEndingWith("b does not hold this directory");
    }
  }

  @Test
  void rejectsAnotherHistoryAndAnUnknownDirectory() throws IOException {
    start("a", "id", config());
    DirectoryConfig unknown = DirectoryConfigs.typical("other", directory);
    try (DirectoryNetwork foreign = start("b", "another", config()).openNetwork(config());
        DirectoryNetwork misnamed = start("b", "id", unknown).openNetwork(unknown)) {
      assertThatThrownBy(() -> echo(foreign, "a", TIMEOUT)).hasMessageContaining("histories");
      assertThatThrownBy(() -> echo(misnamed, "a", TIMEOUT)).hasMessageContaining("configuration");
    }
  }

  @Test
  void memberWhoseLogIsNotOpenNeitherSendsNorServes() throws IOException {
    DirectoryNetwork starting = start("a", "", config()).openNetwork(config());
    try (starting;
        DirectoryNetwork running = start("b", "id", config()).openNetwork(config())) {
      assertThatThrownBy(() -> echo(starting, "b", Duration.ofMillis(1)))
          .hasMessage("a is starting, or has not joined the cluster yet");
      assertThatThrownBy(() -> echo(running, "a", TIMEOUT))
          .hasMessage("a: the member is starting, or has not joined the cluster yet");
    }
    assertThatThrownBy(() -> echo(starting, "b", TIMEOUT)).hasMessageContaining("cancelled");
  }

  @Test
  void noticesTellWhichMembersKnowADirectory() throws IOException {
    DirectoryPeers own = start("a", "id", config());
    start("b", "id", config());
    notices.put("w", Bytes.of(new byte[] {1, 0, 0, 9, 0}));

    assertThat(own.describe(config()))
        .containsExactly(
            new DirectoryPeers.Member("b", false, true, true, false, false),
            new DirectoryPeers.Member("w", true, false, false, false, false));
  }

  private static DirectoryConfig config(String... members) {
    return DirectoryHealthTest.config(directory, List.of(members));
  }

  private static byte[] echo(DirectoryNetwork network, String peer, Duration timeout)
      throws IOException {
    return network.request(
        peer, new byte[DirectoryNetwork.MAX_REQUEST_BYTES], timeout, DataInputStream::readAllBytes);
  }

  private DirectoryPeers start(String self, String identity, DirectoryConfig config)
      throws IOException {
    LogConfig.MemberAddress address = new LogConfig.MemberAddress("127.0.0.1", 7777);
    DataPort port =
        new DataPort(
            0,
            new LogConfig(self, directory, "test", new TreeMap<>(Map.of(self, address)))
                .withTls(TlsFiles.in(directory, self)));
    ports.add(port);
    DirectoryPeers peers = new DirectoryPeers(link(self, identity), port, self);
    peers.serve(
        Map.of(
            config.name(),
            new DirectoryPeers.Endpoint(config, (member, request, to) -> to.write(request))));
    port.ensureListening();
    peers.announce(List.of(config));
    peers.observe(0);
    return peers;
  }

  private ClusterLink link(String self, String identity) {
    List<ClusterLink.Member> members =
        NAMES.stream()
            .map(
                name ->
                    new ClusterLink.Member(name, name.equals(self), name.equals("w"), false, false))
            .toList();
    return (ClusterLink)
        Proxy.newProxyInstance(
            ClusterLink.class.getClassLoader(),
            new Class<?>[] {ClusterLink.class},
            (proxy, method, arguments) ->
                switch (method.getName()) {
                  case "members" -> members;
                  case "host" -> Optional.of("127.0.0.1");
                  case "clusterIdentity" -> Optional.of(identity).filter(text -> !text.isEmpty());
                  case "notices" -> notices;
                  case "isOutdated" -> false;
                  case "publish" -> notices.put(self, (Bytes) arguments[0]);
                  default -> throw new AssertionError("unexpected call of " + method.getName());
                });
  }
}
