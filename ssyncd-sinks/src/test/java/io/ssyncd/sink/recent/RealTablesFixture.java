package io.ssyncd.sink.recent;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.recent.KernelTables;
import io.ssyncd.source.recent.RecentConfig;
import io.ssyncd.testkit.InMemoryReplicatedState;
import io.ssyncd.testkit.NetworkNamespace;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/**
 * Provides two network namespaces with real xt_recent tables, which act as the kernels of a leader
 * and a follower.
 */
abstract class RealTablesFixture {
  static final String FIRST = "10.9.0.1";
  static final String SECOND = "10.9.0.2";
  static final String IPV6_CLIENT = "fd00:9::1";

  @TempDir Path rules;
  final List<AutoCloseable> open = new ArrayList<>();
  final InMemoryReplicatedState cluster = new InMemoryReplicatedState();
  NetworkNamespace leader;
  NetworkNamespace follower;
  RecentEndpoint leaderEndpoint;
  RecentEndpoint followerEndpoint;
  KernelTables leadersTables;

  @BeforeAll
  static void assumeRoot() {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "needs root for network namespaces");
  }

  @BeforeEach
  void start() throws Exception {
    leader = createNamespace();
    follower = createNamespace();
    leadersTables = new KernelTables(config(leader));
    leaderEndpoint = new RecentEndpoint(leadersTables);
    followerEndpoint = new RecentEndpoint(new KernelTables(config(follower)));
    open.add(leaderEndpoint::close);
    open.add(followerEndpoint::close);
  }

  NetworkNamespace createNamespace() throws Exception {
    NetworkNamespace created = NetworkNamespace.create();
    open.add(created);
    for (String address : List.of(FIRST, SECOND, IPV6_CLIENT)) {
      created.addLoopbackAddress(address);
    }
    created.createRecentTable("T", false);
    created.createRecentTable("T6", true);
    return created;
  }

  static RecentConfig config(NetworkNamespace namespace) {
    return RecentConfig.defaults()
        .withProcDir(namespace.recentTablesDirectory())
        .withInterval(Duration.ofMillis(50));
  }

  @AfterEach
  void close() throws Exception {
    for (int i = open.size() - 1; i >= 0; i--) {
      open.get(i).close();
    }
  }

  static RecentKey key(String table, String address) throws Exception {
    return new RecentKey(table, Bytes.of(InetAddress.getByName(address).getAddress()));
  }

  RecentEntry replicatedEntry(String table, String address) throws Exception {
    SessionRecord session = cluster.table().get(key(table, address));
    return (RecentEntry) session;
  }

  void replicateEntry(String table, String address, long ageMs) throws Exception {
    long stamp = System.currentTimeMillis() - ageMs;
    cluster.applyAsIfCommittedByAnotherMember(
        new Mutation.Put(new RecentEntry(key(table, address), 64, stamp)));
  }

  static Path tablePath(NetworkNamespace namespace, String table) {
    return namespace.recentTablesDirectory().resolve(table);
  }

  static List<String> readRows(NetworkNamespace namespace, String table) throws Exception {
    return Files.readAllLines(tablePath(namespace, table));
  }

  ScopeReport write(RecentEndpoint to, String table) throws Exception {
    WriteOrder order =
        WriteOrder.ofOperatorRequest(cluster.table(), Set.of(), WriteOrder.Fence.NONE);
    return to.sink().write(order).stream()
        .filter(report -> report.scope().equals(Scope.table(table)))
        .findFirst()
        .orElseThrow();
  }

  /**
   * Waits until the source has detected two consecutive changes, which proves that a complete poll
   * has seen all earlier changes.
   */
  void awaitFullPoll() throws Exception {
    for (int i = 0; i < 2; i++) {
      int before = cluster.acceptedMutations().size();
      leader.sendUdpPacketsToSelf(SECOND, 1);
      await().until(() -> cluster.acceptedMutations().size() > before);
    }
  }

  RecentEndpoint open(KernelTables tables) {
    RecentEndpoint created = new RecentEndpoint(tables);
    open.add(created::close);
    return created;
  }

  static boolean isPutOf(Mutation mutation, String address) {
    return mutation instanceof Mutation.Put put
        && put.session() instanceof RecentEntry entry
        && entry.key().addressText().equals(address);
  }
}
