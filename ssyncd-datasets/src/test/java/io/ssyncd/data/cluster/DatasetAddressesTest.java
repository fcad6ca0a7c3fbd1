package io.ssyncd.data.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.data.DatasetReplicationConfig;
import io.ssyncd.data.SnapshotRetention;
import io.ssyncd.data.stream.DatasetStreamClient;
import io.ssyncd.data.stream.DatasetStreamServer;
import io.ssyncd.log.AddressRange;
import io.ssyncd.log.Committed;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogConfig.MemberAddress;
import io.ssyncd.log.tls.Authority;
import io.ssyncd.log.tls.TlsFiles;
import io.ssyncd.node.ClusterLink;
import io.ssyncd.session.Bytes;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Member a fetches from member b, whose committed host is 127.0.0.2. */
@Tag("long")
class DatasetAddressesTest {
  @TempDir static Path directory;

  @BeforeAll
  static void issueCertificates() throws IOException {
    Authority authority = Authority.create(directory, "test");
    authority.issue("a", 1, directory);
    authority.issue("b", 1, directory);
  }

  @Test
  void acceptsAMemberThatConnectsFromItsConfiguredAddress() throws IOException {
    assertThat(fetch(config("a", "127.0.0.11"), config("b", "127.0.0.11"))).containsExactly(1);
    assertThatThrownBy(() -> fetch(config("a", "127.0.0.11"), config("b", "127.0.0.1")))
        .isInstanceOf(IOException.class);
  }

  @Test
  void serverUsesItsListenAddress() throws IOException {
    LogConfig forwarded =
        new LogConfig("b", directory, "test", members("127.0.0.1", "192.0.2.2"))
            .withListen(new MemberAddress("127.0.0.2", 7777));

    assertThat(fetch(config("a", "127.0.0.1"), forwarded)).containsExactly(1);
  }

  @Test
  void clientBehindAddressTranslationNeedsAnAllowedRange() throws IOException {
    LogConfig client = config("a", "127.0.0.11").withListen(new MemberAddress("127.0.0.12", 7777));
    LogConfig server = config("b", "192.0.2.1");
    ClusterLink link = new CommittedHosts(Map.of("a", "192.0.2.1", "b", "127.0.0.2"));

    assertThatThrownBy(() -> fetch(client, server, link)).isInstanceOf(IOException.class);
    assertThat(fetch(client, server.withAllow(List.of(AddressRange.parse("127.0.0.11"))), link))
        .containsExactly(1);
  }

  private static SortedMap<String, MemberAddress> members(String hostOfA, String hostOfB) {
    return new TreeMap<>(
        Map.of("a", new MemberAddress(hostOfA, 7777), "b", new MemberAddress(hostOfB, 7777)));
  }

  private static LogConfig config(String member, String hostOfA) {
    return new LogConfig(member, directory, "test", members(hostOfA, "127.0.0.2"));
  }

  private static byte[] fetch(LogConfig client, LogConfig server) throws IOException {
    return fetch(client, server, new CommittedHosts(Map.of("a", "127.0.0.1", "b", "127.0.0.2")));
  }

  private static byte[] fetch(LogConfig client, LogConfig server, ClusterLink link)
      throws IOException {
    try (DatasetStreamServer listening =
            gateway(server, 0, link).listenOnDataPort((member, request, to) -> to.write(request));
        DatasetStreamClient connection = gateway(client, listening.port(), link).connect("b")) {
      return connection.sendRequest(new byte[] {1});
    }
  }

  private static DatasetClusterGateway gateway(LogConfig log, int port, ClusterLink link) {
    Duration hour = Duration.ofHours(1);
    return new DatasetClusterGateway(
        new DatasetReplicationConfig(
            port, hour, new SnapshotRetention(1, 1, 1, 1), hour, 0, 0, 1, List.of()),
        log.withTls(TlsFiles.in(directory, log.member())),
        link,
        new DatasetCatalogueTable());
  }

  /** Provides only the member list, which is all that connections need. */
  private record CommittedHosts(Map<String, String> hosts) implements ClusterLink {
    @Override
    public List<Member> members() {
      return hosts.keySet().stream()
          .map(name -> new Member(name, false, false, true, false))
          .toList();
    }

    @Override
    public Optional<String> host(String member) {
      return Optional.ofNullable(hosts.get(member));
    }

    @Override
    public SortedMap<String, Bytes> notices() {
      return new TreeMap<>();
    }

    @Override
    public CompletableFuture<Committed> propose(Bytes content) {
      throw new UnsupportedOperationException();
    }

    @Override
    public CompletableFuture<byte[]> ask(String member, Bytes request) {
      throw new UnsupportedOperationException();
    }

    @Override
    public void publish(Bytes statusMessage) {
      throw new UnsupportedOperationException();
    }

    @Override
    public boolean leads() {
      throw new UnsupportedOperationException();
    }

    @Override
    public CompletableFuture<Long> barrier() {
      throw new UnsupportedOperationException();
    }

    @Override
    public TableView table() {
      throw new UnsupportedOperationException();
    }
  }
}
