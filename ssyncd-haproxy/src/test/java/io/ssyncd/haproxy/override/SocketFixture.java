package io.ssyncd.haproxy.override;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.haproxy.HaproxyEndpoints;
import io.ssyncd.haproxy.InMemoryChannel;
import io.ssyncd.haproxy.admin.AdminAddress;
import io.ssyncd.haproxy.link.HaproxyLink;
import io.ssyncd.haproxy.peers.Connector;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.node.Endpoint;
import io.ssyncd.node.peer.ClusterAwareEndpoint;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.node.peer.ProposalChannel;
import io.ssyncd.node.peer.SyncedReplica;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.nft.MapGlobs;
import io.ssyncd.table.TableView;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.InMemoryReplicatedState;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** Real HAProxy processes with their cluster sockets, which share one in-memory log. */
abstract class SocketFixture {
  static final Path START_SCRIPT =
      Path.of("../deploy/examples/ssyncd-overrides.lua").toAbsolutePath();

  @TempDir Path directory;
  final InMemoryReplicatedState cluster = new InMemoryReplicatedState();
  final List<Balancer> balancers = new CopyOnWriteArrayList<>();
  final Deque<AutoCloseable> resources = new ArrayDeque<>();
  volatile boolean encrypted = true;
  boolean loadsStartScript = true;
  List<String> perHostAddresses = List.of();

  /** All commits of the test, in order. */
  final List<Mutation> log = new CopyOnWriteArrayList<>();

  @BeforeEach
  void requireHaproxy() {
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
  }

  @AfterEach
  void stopEverything() throws Exception {
    balancers.forEach(Balancer::stopDaemon);
    for (AutoCloseable resource : resources) {
      resource.close();
    }
  }

  Path write(String name, String text) throws IOException {
    return Files.writeString(directory.resolve(name), text, StandardCharsets.ISO_8859_1);
  }

  HaproxyProcess startPlain(String sections) throws IOException {
    HaproxyProcess haproxy = new HaproxyProcess(directory.resolve("plain" + resources.size()));
    resources.push(haproxy);
    return haproxy.configure(sections).start();
  }

  Balancer start(String sections) throws IOException {
    Balancer balancer = new Balancer("lb" + (balancers.size() + 1));
    balancer.configure(sections).haproxy.start();
    balancers.add(balancer);
    balancer.startDaemon();
    return balancer;
  }

  int count(Kind kind) {
    return cluster.table().count(kind);
  }

  /** Commits a change that no command has made. */
  void commit(Mutation mutation) {
    synchronized (cluster) {
      cluster.applyAsIfCommittedByAnotherMember(mutation);
      log.add(mutation);
    }
    balancers.forEach(
        each -> each.overrides.values().forEach(its -> its.changed(List.of(mutation))));
  }

  /** Does what {@code overrides reset --all} does. */
  void resetAll() {
    List<Mutation> deletions = new ArrayList<>();
    for (Scope scope : cluster.table().counts().keySet()) {
      cluster.table().records(scope).stream()
          .filter(record -> !MapVersions.isPart(((OpaqueKey) record.key()).key().latin1()))
          .forEach(record -> deletions.add(new Mutation.Delete(record.key())));
    }
    // One batch deletes them all, so no balancer sees a definition that has lost its settings.
    deletions.sort(
        Comparator.comparing(
            each ->
                !((OpaqueKey) ((Mutation.Delete) each).key()).key().latin1().endsWith(" server")));
    deletions.forEach(this::commit);
  }

  static void eventually(ThrowingRunnable assertion) {
    Awaitility.await()
        .atMost(Duration.ofSeconds(30))
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(20))
        .untilAsserted(assertion);
  }

  /** Returns the lines of a map or an ACL without their references. */
  static List<String> entries(HaproxyProcess haproxy, String type, Path file) throws IOException {
    return haproxy
        .command("show " + type + " " + file)
        .lines()
        .filter(line -> !line.isEmpty())
        .map(line -> line.substring(line.indexOf(' ') + 1))
        .toList();
  }

  /** Returns each server of the backend shop as "ADDRESS:PORT STATE WEIGHT", by name. */
  static Map<String, String> servers(HaproxyProcess haproxy) throws IOException {
    Map<String, String> servers = new TreeMap<>();
    for (String line : haproxy.command("show servers state shop").lines().skip(2).toList()) {
      String[] columns = line.split(" ", -1);
      if (columns.length > 1) {
        int admin = Integer.parseInt(columns[6]);
        String state = (admin & 1) != 0 ? "maint" : (admin & 8) != 0 ? "drain" : "ready";
        servers.put(columns[3], columns[4] + ":" + columns[18] + " " + state + " " + columns[7]);
      }
    }
    return servers;
  }

  final class Balancer {
    final String name;
    final HaproxyProcess haproxy;
    final Path data;
    final Path socket;
    final Map<Kind, OverrideEndpoint> overrides = new ConcurrentHashMap<>();
    volatile boolean hasQuorum = true;
    volatile boolean caughtUp = true;
    volatile boolean commitsArrive = true;
    volatile ClusterAwareEndpoint tables;

    private Balancer(String name) throws IOException {
      this.name = name;
      haproxy = new HaproxyProcess(directory.resolve(name));
      resources.push(haproxy);
      data = directory.resolve(name + "-data");
      socket = directory.resolve(name + ".sock");
    }

    Balancer configure(String sections) throws IOException {
      haproxy.configure(
          sections
              + (loadsStartScript
                  ? "\nglobal\n  setenv SSYNCD_OVERRIDES %s/haproxy\n  lua-load %s\n"
                      .formatted(data, START_SCRIPT)
                  : ""));
      return this;
    }

    void startDaemon() {
      MapGlobs none = new MapGlobs(List.of());
      HaproxyEndpoints factory =
          new HaproxyEndpoints(
              MemberRuntime.system(),
              new HaproxyConfig(
                  UnixDomainSocketAddress.of(haproxy.peerSocket()),
                  "haproxy",
                  AdminAddress.of(UnixDomainSocketAddress.of(haproxy.adminSocket())),
                  none,
                  none,
                  /* activeActive= */ false,
                  new MapGlobs(perHostAddresses),
                  none,
                  Duration.ofSeconds(1),
                  10,
                  1000,
                  MemberRuntime.system().hostClock(),
                  Connector.system()),
              data,
              socket);
      for (OverrideEndpoints each : factory.overrideFactories()) {
        OverrideEndpoint endpoint =
            (OverrideEndpoint) each.open(new Feed(each.kind(), Feed.ALL_TABLES));
        endpoint.setPeers(new Member(this, each.kind(), endpoint));
        endpoint.setProposalChannel(new Member(this, each.kind(), endpoint));
        overrides.put(each.kind(), endpoint);
        endpoint.resync();
      }
      tables = (ClusterAwareEndpoint) factory.open(HaproxyLink.FEED);
      var unused = new InMemoryChannel(new InMemoryReplicatedState(), tables, null);
      tables.setPeers(new Member(this, Kind.HAPROXY, null));
      eventually(
          () ->
              assertThat(Connector.system().isListening(UnixDomainSocketAddress.of(socket)))
                  .isTrue());
      awaitHold();
    }

    void stopDaemon() {
      Optional.ofNullable(tables).ifPresent(Endpoint::close);
      tables = null;
      overrides.values().forEach(Endpoint::close);
      overrides.clear();
    }

    /** Does what precedes the end of the hold. */
    void awaitHold() {
      for (OverrideKind kind : OverrideKind.values()) {
        OverrideEndpoint endpoint = overrides.get(kind.recordKind());
        eventually(() -> assertThat(endpoint == null || endpoint.awaitApplied(null)).isTrue());
      }
    }

    void reload() throws IOException {
      haproxy.reload();
      awaitHold();
    }

    /** Sends text to the cluster socket, and returns all output. */
    String exchange(String input) throws IOException {
      try (SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(socket))) {
        channel.write(StandardCharsets.ISO_8859_1.encode(input));
        return new String(
            Channels.newInputStream(channel).readAllBytes(), StandardCharsets.ISO_8859_1);
      }
    }

    String send(String command) throws IOException {
      return exchange(command + "\n");
    }

    /** Sends commands that have no output if they reach all balancers. */
    void run(String commands) throws IOException {
      assertThat(send(commands)).as(commands).isBlank();
    }

    String warnings() {
      return Stream.concat(overrides.values().stream(), Stream.ofNullable(tables))
          .flatMap(endpoint -> endpoint.sink().warnings().stream())
          .map(each -> each.code() + ": " + each.text())
          .collect(Collectors.joining("\n"));
    }
  }

  /** One endpoint's view of the cluster. */
  private final class Member implements ProposalChannel, PeerEndpoints {
    private final Balancer self;
    private final Kind kind;
    private final OverrideEndpoint endpoint;

    Member(Balancer self, Kind kind, OverrideEndpoint endpoint) {
      this.self = self;
      this.kind = kind;
      this.endpoint = endpoint;
    }

    @Override
    public CompletableFuture<Boolean> propose(long basis, List<SessionRecord> proposals) {
      if (!self.hasQuorum || !self.commitsArrive) {
        return CompletableFuture.completedFuture(false);
      }
      return CompletableFuture.supplyAsync(
          () -> {
            synchronized (cluster) {
              for (SessionRecord each : proposals) {
                Optional.ofNullable(endpoint.decide(each, state().get(each.key()), state()))
                    .ifPresent(SocketFixture.this::commit);
              }
            }
            return true;
          });
    }

    @Override
    public CompletableFuture<byte[]> request(String member, byte[] request) {
      Balancer other =
          SocketFixture.this.balancers.stream()
              .filter(each -> each.name.equals(member))
              .findAny()
              .orElseThrow();
      ClusterAwareEndpoint addressee =
          kind == Kind.HAPROXY ? other.tables : other.overrides.get(kind);
      return addressee == null
          ? CompletableFuture.failedFuture(new IOException("the daemon is down"))
          : addressee.respondAsync(self.name, request);
    }

    private Set<String> names(Predicate<Balancer> filter) {
      return SocketFixture.this.balancers.stream()
          .filter(filter)
          .map(each -> each.name)
          .collect(Collectors.toSet());
    }

    @Override
    public Set<String> reachableBalancers() {
      return names(each -> !each.equals(self) && each.tables != null);
    }

    @Override
    public Set<String> otherBalancers() {
      return names(each -> !each.equals(self));
    }

    @Override
    public Set<String> balancers() {
      return names(each -> true);
    }

    @Override
    public List<ClusterAwareEndpoint> localEndpoints() {
      return List.copyOf(self.overrides.values());
    }

    @Override
    public boolean isEncrypted() {
      return encrypted;
    }

    @Override
    public String leader() {
      return self.hasQuorum ? "lb1" : null;
    }

    @Override
    public boolean isLeader() {
      return self.name.equals(leader());
    }

    @Override
    public void send(String member, byte[] message) {}

    @Override
    public TableView state() {
      return cluster.table();
    }

    @Override
    public String member() {
      return self.name;
    }

    @Override
    public boolean isCaughtUp() {
      return self.caughtUp;
    }

    @Override
    public boolean loadLastKnownState() {
      return true;
    }

    @Override
    public boolean hasWholeReplica() {
      return true;
    }

    @Override
    public boolean isUpgraded() {
      return true;
    }

    @Override
    public boolean writesAtOnce() {
      return true;
    }

    @Override
    public long basis() {
      return 0;
    }

    @Override
    public boolean isBeingErased(SessionKey key) {
      return false;
    }

    @Override
    public boolean isOvertaken(SessionKey key, long basis) {
      return false;
    }

    @Override
    public void markSynced(long index, Bytes note) {}

    @Override
    public CompletableFuture<Optional<SyncedReplica>> previouslySynced() {
      return CompletableFuture.completedFuture(Optional.empty());
    }

    @Override
    public void releaseSynced() {}
  }
}
