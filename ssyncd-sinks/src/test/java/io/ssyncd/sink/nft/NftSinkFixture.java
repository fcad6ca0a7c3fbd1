package io.ssyncd.sink.nft;

import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.Scope;
import io.ssyncd.source.nft.Element;
import io.ssyncd.source.nft.FieldType;
import io.ssyncd.source.nft.FieldTypes;
import io.ssyncd.source.nft.MapGlobs;
import io.ssyncd.source.nft.MapShape;
import io.ssyncd.source.nft.NftConfig;
import io.ssyncd.source.nft.NftConfig.RecentTables;
import io.ssyncd.source.nft.NftEntry;
import io.ssyncd.source.start.ProxyStart;
import io.ssyncd.testkit.InMemoryReplicatedState;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import org.junit.jupiter.api.BeforeEach;

/**
 * Provides an nftables sink on a simulated kernel. The kernel has one map from client addresses to
 * packet marks, with a timeout of two minutes.
 */
abstract class NftSinkFixture {
  static final String CLIENTS = "inet shop clients";
  static final long TIMEOUT_MS = 120_000;
  static final FieldTypes MARK = new FieldTypes(List.of(FieldType.MARK));

  final InMemoryReplicatedState cluster = new InMemoryReplicatedState();
  final FakeNftMaps kernel = new FakeNftMaps();
  final Set<Bytes> seen = new HashSet<>();
  Predicate<Bytes> isSeen = seen::contains;
  final long now = System.currentTimeMillis();
  MapShape clients = shape(CLIENTS, "1", FieldType.IPV4_ADDR, 0);
  Function<ProxyStart.Factory, ProxyStart> boot = ProxyStart.Factory::none;
  NftSink sink;

  @BeforeEach
  void start() {
    kernel.add(clients);
    sink = sink(Map.of(), Map.of());
  }

  NftSink sink(Map<String, String> backends, Map<String, RecentTables> fromRecent) {
    NftConfig config =
        new NftConfig(
            new MapGlobs(List.of("inet shop clients*")),
            Duration.ofSeconds(1),
            10,
            false,
            backends,
            fromRecent);
    SharedNftConnection shared = new SharedNftConnection(() -> kernel);
    return new NftSink(
        config,
        shared,
        new RecreatedNftMapDetector(shared),
        (map, key) -> isSeen.test(key),
        new ProvisionalNftElements(boot));
  }

  static MapShape shape(String name, String identity, FieldType key, int size) {
    return new MapShape(
        name,
        identity,
        new FieldTypes(List.of(key)),
        MARK,
        TIMEOUT_MS,
        size,
        Optional.empty(),
        false);
  }

  static Bytes address(String text) throws Exception {
    return Bytes.of(InetAddress.getByName(text).getAddress());
  }

  static Bytes mark(int mark) {
    return Bytes.of(ByteBuffer.allocate(Integer.BYTES).putInt(mark).array());
  }

  NftEntry nftEntry(String address, int mark, long remainingMs) throws Exception {
    return new NftEntry(
        CLIENTS,
        clients.key(),
        address(address),
        MARK,
        mark(mark),
        TIMEOUT_MS,
        now + remainingMs - TIMEOUT_MS);
  }

  /** Adds an element that expires in {@code remainingMs} milliseconds to the replicated state. */
  void replicateElement(String address, int mark, long remainingMs) throws Exception {
    cluster.applyAsIfCommittedByAnotherMember(
        new Mutation.Put(nftEntry(address, mark, remainingMs).toRecord()));
  }

  /** Deletes the client's element from the replicated state. */
  void deleteReplicatedElement(String address) throws Exception {
    cluster.applyAsIfCommittedByAnotherMember(
        new Mutation.Delete(nftEntry(address, 0, 0).toRecord().key()));
  }

  /** Adds an xt_recent entry, last seen {@code agoMs} milliseconds ago, to the replicated state. */
  void replicateRecentEntry(String table, String address, long agoMs) throws Exception {
    cluster.applyAsIfCommittedByAnotherMember(
        new Mutation.Put(new RecentEntry(new RecentKey(table, address(address)), 64, now - agoMs)));
  }

  /**
   * Adds an element that expires in {@code remainingMs} milliseconds to the simulated kernel, as a
   * packet would.
   */
  Element putInKernel(String address, int mark, long remainingMs) throws Exception {
    Element element = nftEntry(address, mark, remainingMs).element(clients);
    kernel.liveElements(CLIENTS).put(element.key(), element);
    return element;
  }

  Element kernelElement(String address) throws Exception {
    return kernel.liveElements(CLIENTS).get(address(address));
  }

  ScopeReport write() throws Exception {
    return write(false, WriteOrder.Fence.NONE).get(0);
  }

  List<ScopeReport> write(boolean dryRun, WriteOrder.Fence fence) throws Exception {
    return sink.write(new WriteOrder(cluster.table(), Set.of(), dryRun, /* force= */ false, fence));
  }

  static Scope map(String name) {
    return new Scope(Kind.NFT, name);
  }
}
