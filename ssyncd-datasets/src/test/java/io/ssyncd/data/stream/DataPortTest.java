package io.ssyncd.data.stream;

import static io.ssyncd.data.stream.DataPort.DATASETS;
import static io.ssyncd.data.stream.DataPort.DIRECTORIES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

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
@Tag("datasets")
class DataPortTest {
  private static final DataPort.Handler ECHO = (member, request, to) -> to.write(request);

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

  @Test
  void routesByTheFirstByteAndClosesWithTheLastService() throws IOException {
    ClusterLink link = new CommittedHosts(Map.of("a", "127.0.0.1", "b", "127.0.0.2"));
    DataPort server = port(config("b", "127.0.0.1"));
    server.serve(DATASETS, link, any -> true, (member, request, to) -> to.write('s'));
    server.serve(DIRECTORIES, link, any -> true, (member, request, to) -> to.write('d'));
    server.ensureListening();
    try (DataClient client = port(config("a", "127.0.0.1")).connect(link, "b", server::number)) {
      assertThat(client.sendRequest(new byte[] {DATASETS})).containsExactly('s');
      assertThat(server.isIdle(DATASETS)).isFalse();
      assertThat(client.sendRequest(new byte[] {DIRECTORIES})).containsExactly('d');
      assertThat(server.isIdle(DATASETS)).as("directories delay no shutdown").isTrue();

      server.stopServing(DATASETS);
      assertThat(client.sendRequest(new byte[] {DIRECTORIES})).containsExactly('d');
      assertThatThrownBy(() -> client.sendRequest(new byte[] {DATASETS}))
          .hasMessage("b: the member does not serve datasets");
      assertThatThrownBy(() -> client.sendRequest(new byte[0])).hasMessageContaining("format 0");
    } finally {
      server.stopServing(DIRECTORIES);
    }
    server.ensureListening();
    assertThat(server.isListening()).isFalse();
  }

  @Test
  void neitherServesNorAsksAMemberWhoseReleaseIsTooOld() {
    Map<String, String> hosts = Map.of("a", "127.0.0.1", "b", "127.0.0.2");
    LogConfig client = config("a", "127.0.0.1");
    LogConfig server = config("b", "127.0.0.1");
    assertThatThrownBy(() -> fetch(client, server, new CommittedHosts(hosts, "a")))
        .hasMessage("b: a must be upgraded, because its release is too old");
    assertThatThrownBy(() -> fetch(client, server, new CommittedHosts(hosts, "b")))
        .hasMessage("b must be upgraded, because its release is too old");
  }

  @Test
  void addressThatOneServiceAcceptsGivesNoAccessToTheOther() throws IOException {
    ClusterLink link = new CommittedHosts(Map.of("a", "127.0.0.1", "b", "127.0.0.2"));
    DataPort server = port(config("b", "127.0.0.1"));
    server.serve(DATASETS, link, member -> !member.name().equals("a"), ECHO);
    server.serve(DIRECTORIES, link, any -> true, ECHO);
    server.ensureListening();
    try (DataClient client = port(config("a", "127.0.0.1")).connect(link, "b", server::number)) {
      assertThat(client.sendRequest(new byte[] {DIRECTORIES})).containsExactly(DIRECTORIES);
      assertThatThrownBy(() -> client.sendRequest(new byte[] {DATASETS}))
          .hasMessageContaining("does not accept this request from 127.0.0.1");
    } finally {
      server.stopServing(DATASETS);
      server.stopServing(DIRECTORIES);
    }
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
    DataPort listening = port(server);
    listening.serve(DATASETS, link, any -> true, ECHO);
    listening.ensureListening();
    try (DataClient connection = port(client).connect(link, "b", listening::number)) {
      return connection.sendRequest(new byte[] {DATASETS});
    } finally {
      listening.stopServing(DATASETS);
    }
  }

  private static DataPort port(LogConfig log) {
    return new DataPort(0, log.withTls(TlsFiles.in(directory, log.member())));
  }

  /** Provides only the member list, which is all that connections need. */
  private record CommittedHosts(Map<String, String> hosts, String outdated) implements ClusterLink {
    CommittedHosts(Map<String, String> hosts) {
      this(hosts, "");
    }

    @Override
    public boolean isOutdated(String member) {
      return member.equals(outdated);
    }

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
