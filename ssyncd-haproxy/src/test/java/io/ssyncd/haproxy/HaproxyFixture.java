package io.ssyncd.haproxy;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.haproxy.admin.AdminAddress;
import io.ssyncd.haproxy.admin.AdminSocketFinder;
import io.ssyncd.haproxy.link.HaproxyLink;
import io.ssyncd.haproxy.link.LocalTables;
import io.ssyncd.haproxy.link.PeerWriter;
import io.ssyncd.haproxy.peers.Connector;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.StickEntryCodec;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.node.Endpoint;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.node.internal.HostClock;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.source.nft.MapGlobs;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.InMemoryReplicatedState;
import java.io.IOException;
import java.net.SocketAddress;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** Real HAProxy processes with their endpoints, which share one in-memory replicated state. */
abstract class HaproxyFixture {
  static final Scope SHOP = new Scope(Kind.HAPROXY, "shop");
  static final List<String> CLIENTS = HaproxyProcess.cookies(0, 300);
  static final String STICKY = sticky(HaproxyProcess.DEFAULT_TABLE);

  private static final AdminAddress BROKEN_ADMIN_SOCKET =
      AdminAddress.of(UnixDomainSocketAddress.of("/nonexistent"));

  final InMemoryReplicatedState cluster = new InMemoryReplicatedState();
  final AtomicLong clockStepMs = new AtomicLong();
  Duration counterInterval = Duration.ofSeconds(1);
  int maxEntries = 1_000_000;

  /** Applies to the endpoints that are opened next. */
  boolean useAdminSocket;

  String tablePattern = "*shop*";
  List<String> summedTables = List.of();
  boolean activeActive;
  Connector connector = Connector.system();

  @TempDir Path directory;
  private final Deque<AutoCloseable> resources = new ArrayDeque<>();

  /** The channel of the last daemon on each host. */
  private final Map<HaproxyProcess, InMemoryChannel> channels = new HashMap<>();

  final class Balancer {
    final HaproxyProcess haproxy;
    final Endpoint endpoint;
    final InMemoryChannel channel;

    Balancer(HaproxyProcess haproxy) {
      this(haproxy, haproxy.peerSocket());
    }

    Balancer(HaproxyProcess haproxy, Path peerSocket) {
      this.haproxy = haproxy;
      this.endpoint =
          factory(
                  UnixDomainSocketAddress.of(peerSocket),
                  "haproxy",
                  useAdminSocket
                      ? new AdminSocketFinder(
                          MemberRuntime.system(), UnixDomainSocketAddress.of(haproxy.peerSocket()))
                      : BROKEN_ADMIN_SOCKET)
              .open(HaproxyLink.FEED);
      resources.push(endpoint);
      channel = new InMemoryChannel(cluster, endpoint, channels.get(haproxy));
      channels.put(haproxy, channel);
    }

    HaproxyLink link() {
      return (HaproxyLink) endpoint.source();
    }

    Balancer lead() throws Exception {
      channel.leader = true;
      write(WriteOrder.ofPromotion(cluster.table(), WriteOrder.Fence.NONE));
      link().start(cluster);
      return this;
    }

    ScopeReport sync() throws Exception {
      return write(WriteOrder.ofStandbySync(cluster.table(), Set.of(), WriteOrder.Fence.NONE));
    }

    ScopeReport write(WriteOrder order) throws Exception {
      await(() -> link().tables() != null);
      return endpoint.sink().write(order).get(0);
    }

    /** Waits until all changes that HAProxy has made so far are committed. */
    void commitAll() throws Exception {
      readAll();
      await(() -> link().pollLosses() && link().member.proposer.flush());
    }

    void readAll() throws Exception {
      try (PeerWriter writer = link().openWriter()) {
        writer.readAll();
      }
    }

    /**
     * Sends each client until HAProxy has stored it. A full table serves a new client without
     * storing it if the first few candidates for eviction were updated after their creation. A
     * response that arrives a millisecond after its request is such an update.
     */
    void visitUntilStored(List<String> cookies) throws Exception {
      for (String cookie : cookies) {
        if (!visitAndCheckStored(cookie)) {
          await(() -> visitAndCheckStored(cookie));
        }
      }
    }

    private boolean visitAndCheckStored(String cookie) throws IOException {
      haproxy.visit(List.of(cookie));
      return haproxy.command("show table shop key " + cookie).contains(cookie);
    }

    /**
     * Waits until ssyncd can write to the new process. The old one may still transfer its entries
     * afterwards, because ssyncd waits only 250 ms for a stalled transfer.
     */
    void reload() throws Exception {
      LocalTables before = link().tables();
      haproxy.reload();
      await(() -> Stream.ofNullable(link().tables()).anyMatch(now -> now != before));
    }

    /** Like {@link #reload}, but also waits until the old process has sent all its entries. */
    void reloadAndAwaitTransfer() throws Exception {
      reload();
      haproxy.awaitExitOfReplacedWorker();
    }

    void awaitWarning(String code, String text, Readiness.State expected) {
      await(
          () ->
              endpoint.readiness(cluster.table()).orElseThrow().state() == expected
                  && Stream.concat(
                          endpoint.sink().warnings().stream(), link().status().warnings().stream())
                      .anyMatch(
                          warning -> warning.code().equals(code) && warning.text().contains(text)));
    }
  }

  @BeforeEach
  void requireHaproxy() {
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
  }

  @AfterEach
  void stopEverything() throws Exception {
    for (AutoCloseable resource : resources) {
      resource.close();
    }
  }

  static String sticky(String table) {
    return HaproxyProcess.stickyBackend(table, "a", "b", "c");
  }

  HaproxyProcess configure(String sections) throws IOException {
    HaproxyProcess haproxy = new HaproxyProcess(directory.resolve("h" + resources.size()));
    resources.push(haproxy);
    return haproxy.configure(sections);
  }

  Balancer start(String sections) throws IOException {
    return new Balancer(configure(sections).start());
  }

  HaproxyEndpoints factory(SocketAddress peer, String name) {
    return factory(peer, name, BROKEN_ADMIN_SOCKET);
  }

  private HaproxyEndpoints factory(SocketAddress peer, String name, AdminAddress adminSocket) {
    HostClock clock =
        new HostClock(() -> System.currentTimeMillis() + clockStepMs.get(), System::nanoTime);
    MapGlobs tables = new MapGlobs(List.of(tablePattern));
    return new HaproxyEndpoints(
        MemberRuntime.system(),
        new HaproxyConfig(
            peer,
            name,
            adminSocket,
            tables,
            new MapGlobs(summedTables),
            activeActive,
            new MapGlobs(List.of()),
            /* ignoreHealth= */ new MapGlobs(List.of()),
            counterInterval,
            10,
            maxEntries,
            clock,
            connector));
  }

  Endpoint open(SocketAddress peer, String name) {
    Endpoint endpoint = factory(peer, name).open(HaproxyLink.FEED);
    resources.push(endpoint);
    return endpoint;
  }

  /** Sends all clients through the leader, and returns their servers once they are replicated. */
  List<String> populate(Balancer leader) throws IOException {
    List<String> servers = leader.haproxy.visit(CLIENTS);
    awaitRecords(CLIENTS.size());
    return servers;
  }

  /** Writes the mutations that the cluster has accepted since the last call. */
  void writeChanges(Balancer standby) throws Exception {
    standby.endpoint.sink().changed(cluster.drainAcceptedMutations());
    standby.sync();
  }

  /** HAProxy transfers its entries at a reload only after its own resync has ended. */
  static void awaitEndOfInitialResync(HaproxyProcess haproxy) {
    await(() -> haproxy.command("show peers").contains("resync_timeout=<PAST>"));
  }

  int recordCount() {
    return cluster.table().count(Kind.HAPROXY);
  }

  void awaitRecords(int count) {
    await(() -> recordCount() == count);
  }

  static OpaqueKey key(String cookie) {
    return new OpaqueKey(SHOP, Bytes.utf8("\6" + cookie));
  }

  String replicatedData(String cookie) {
    StickEntry entry = StickEntryCodec.decode(cluster.table().get(key(cookie)), null);
    return entry == null ? "" : entry.describeData();
  }

  static void await(Callable<Boolean> condition) {
    Awaitility.await()
        .atMost(Duration.ofSeconds(40))
        .pollInterval(Duration.ofMillis(10))
        .until(condition);
  }
}
