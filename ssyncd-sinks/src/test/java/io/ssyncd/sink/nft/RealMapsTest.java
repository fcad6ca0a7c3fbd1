package io.ssyncd.sink.nft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.entry;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.node.FencedException;
import io.ssyncd.node.Reason;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Mutation;
import io.ssyncd.source.nft.Element;
import io.ssyncd.source.nft.HostMaps;
import io.ssyncd.source.nft.MapGlobs;
import io.ssyncd.source.nft.MapShape;
import io.ssyncd.source.nft.NftConfig;
import io.ssyncd.source.nft.NftEntry;
import io.ssyncd.source.nft.NftMaps;
import io.ssyncd.source.start.ProxyStart;
import io.ssyncd.testkit.InMemoryReplicatedState;
import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests writes to real nftables maps, including maps that change during the write. */
@Tag("nftables")
class RealMapsTest {
  private static final long TIMEOUT_MS = 120_000;

  private final InMemoryReplicatedState cluster = new InMemoryReplicatedState();
  private final long seed = Long.getLong("ssyncd.seed", System.nanoTime());
  private final Random random = new Random(seed);
  private NetworkNamespace host;
  private NftMaps kernel;
  private NftSink sink;

  @BeforeAll
  static void assumeRoot() {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "needs root for network namespaces");
  }

  @BeforeEach
  void start() throws Exception {
    System.out.println("seed " + seed);
    host = NetworkNamespace.create();
    host.run("nft", "add table inet shop");
    kernel = host.callInNamespace(HostMaps::open);
    NftConfig config =
        new NftConfig(
            new MapGlobs(List.of("inet shop *")),
            Duration.ofSeconds(1),
            10,
            false,
            Map.of("inet shop served", "inet shop backends"),
            Map.of());
    SharedNftConnection shared = new SharedNftConnection(this::open);
    sink =
        new NftSink(
            config,
            shared,
            new RecreatedNftMapDetector(shared),
            (map, key) -> false,
            new ProvisionalNftElements(ProxyStart.Factory::none));
  }

  @AfterEach
  void tearDown() throws Exception {
    kernel.close();
    host.close();
  }

  private NftMaps open() throws IOException {
    try {
      return host.callInNamespace(HostMaps::open);
    } catch (InterruptedException e) {
      throw new IOException(e);
    }
  }

  private MapShape createMap(String name, String declaration) throws Exception {
    host.run("nft", "add map inet shop " + name + " { " + declaration + " }");
    return kernel.find("inet shop " + name).orElseThrow();
  }

  private static Bytes number(int number) {
    return Bytes.of(ByteBuffer.allocate(Integer.BYTES).putInt(number).array());
  }

  /**
   * Adds an element for a client last seen {@code agoMs} milliseconds ago to the replicated state.
   */
  private NftEntry replicateElement(MapShape map, int client, int mark, long agoMs) {
    NftEntry entry =
        new NftEntry(
            map.name(),
            map.key(),
            number(0x0A000000 + client),
            map.data(),
            number(mark),
            TIMEOUT_MS,
            System.currentTimeMillis() - agoMs);
    cluster.applyAsIfCommittedByAnotherMember(new Mutation.Put(entry.toRecord()));
    return entry;
  }

  private Map<Bytes, Element> kernelElements(MapShape map) throws Exception {
    Map<Bytes, Element> inKernel = new HashMap<>();
    kernel.list(map, each -> inKernel.put(each.key(), each));
    return inKernel;
  }

  private ScopeReport write(MapShape map, WriteOrder.Fence fence) throws Exception {
    return sink.write(WriteOrder.ofOperatorRequest(cluster.table(), Set.of(), fence)).stream()
        .filter(report -> report.scope().name().equals(map.name()))
        .findFirst()
        .orElseThrow();
  }

  private ScopeReport write(MapShape map) throws Exception {
    return write(map, WriteOrder.Fence.NONE);
  }

  @Test
  void preservesRemainingTimeoutOfTenThousandElements() throws Exception {
    MapShape map =
        createMap("clients", "type ipv4_addr : mark; flags dynamic,timeout; timeout 2m;");
    List<NftEntry> replicated = new ArrayList<>();
    for (int i = 0; i < 10_000; i++) {
      replicated.add(replicateElement(map, i, 0x200 + random.nextInt(2), random.nextInt(90_000)));
    }
    assertThat(write(map).applied()).isEqualTo(10_000);
    Map<Bytes, Element> inKernel = kernelElements(map);
    long maxExpiryErrorMs = 0;
    for (NftEntry each : replicated) {
      Element wanted = each.element(map);
      Element here = inKernel.get(wanted.key());
      assertThat(here.data()).isEqualTo(wanted.data());
      maxExpiryErrorMs = Math.max(maxExpiryErrorMs, Math.abs(here.endMs() - wanted.endMs()));
    }
    assertThat(maxExpiryErrorMs).isLessThanOrEqualTo(NftElementWriter.EXPIRY_TOLERANCE_MS);
    System.out.println("ends are off by " + maxExpiryErrorMs + " ms at most");
    ScopeReport again = write(map);
    assertThat(again.unchanged()).isEqualTo(10_000);
  }

  @Test
  void prefersLatestExpiringElementsWhenMapIsFull() throws Exception {
    MapShape map =
        createMap(
            "clients", "type ipv4_addr : mark; flags dynamic,timeout; timeout 2m; size 1000;");
    for (int i = 0; i < 2_500; i++) {
      // The gap of a minute keeps the order of the ages, even if this thread pauses.
      replicateElement(map, i, 0x200, i < 1_000 ? i : 60_000 + i);
    }
    ScopeReport report = write(map);
    assertThat(report.applied()).isEqualTo(1_000);
    assertThat(report.reasons()).containsOnly(entry(Reason.TABLE_FULL, 1_500L));
    assertThat(kernelElements(map))
        .hasSize(1_000)
        .containsKeys(number(0x0A000000), number(0x0A0003E7));
    assertThat(sink.warnings()).extracting("code").containsExactly("nft-map-full");
  }

  /**
   * A second thread simulates packets that add clients, refresh them and move them to another
   * backend throughout the write.
   */
  @Test
  void losesNoElementsWhenPacketsUpdateMapDuringWrite() throws Exception {
    MapShape map =
        createMap("clients", "type ipv4_addr : mark; flags dynamic,timeout; timeout 2m;");
    int clients = 20_000;
    List<Element> replicated = new ArrayList<>();
    for (int i = 0; i < clients; i++) {
      replicated.add(replicateElement(map, i, 0x200, random.nextInt(110_000)).element(map));
    }
    AtomicBoolean writeFinished = new AtomicBoolean();
    AtomicInteger packets = new AtomicInteger();
    Map<Bytes, Long> seen = new HashMap<>();
    AtomicReference<Exception> failure = new AtomicReference<>();
    Thread traffic =
        new Thread(
            () -> {
              Random clientPicker = new Random(seed);
              try (NftMaps own = host.callInNamespace(HostMaps::open)) {
                while (!writeFinished.get()) {
                  simulatePacket(
                      own, map, number(0x0A000000 + clientPicker.nextInt(clients)), seen);
                  packets.incrementAndGet();
                }
              } catch (Exception e) {
                failure.set(e);
              }
            });
    traffic.start();
    ScopeReport report;
    try {
      report = write(map);
    } finally {
      writeFinished.set(true);
      traffic.join();
    }
    assertThat(failure.get()).isNull();
    System.out.println(packets + " packets; " + report);
    assertThat(report.complete()).isTrue();
    assertThat(report.applied() + report.unchanged() + report.expired()).isEqualTo(clients);
    // Look the elements up by key. On a slow host the oldest elements are expiring by now, which
    // makes the kernel omit live elements from a listing.
    Map<Bytes, Element> inKernel = new HashMap<>();
    for (Element each : kernel.get(map, replicated.stream().map(Element::key).toList())) {
      inKernel.put(each.key(), each);
    }
    long expiredBeforeMs = System.currentTimeMillis() + NftElementWriter.EXPIRY_TOLERANCE_MS;
    long shortened =
        seen.entrySet().stream()
            .filter(each -> each.getValue() > expiredBeforeMs)
            .filter(each -> inKernel.get(each.getKey()).endMs() < each.getValue() - 50)
            .count();
    System.out.println(shortened + " of " + seen.size() + " were shortened");
    assertThat(replicated)
        .filteredOn(each -> each.endMs() > expiredBeforeMs && !inKernel.containsKey(each.key()))
        .as("elements that are missing before their expiry")
        .isEmpty();
  }

  /**
   * Imitates the nftables {@code update} statement by replacing the client's element with one that
   * has the full timeout.
   */
  private static void simulatePacket(
      NftMaps maps, MapShape map, Bytes client, Map<Bytes, Long> seen) throws Exception {
    long end = System.currentTimeMillis() + TIMEOUT_MS;
    Element fresh = new Element(client, map.data().swapMarks(number(0x201)), 0, end);
    List<Bytes> old = maps.get(map, List.of(client)).stream().map(Element::key).toList();
    if (maps.write(map, old, List.of(fresh)).isEmpty()) {
      seen.put(client, end);
    }
  }

  @Test
  void writeSucceedsWhenElementsExpireDuringIt() throws Exception {
    MapShape map =
        createMap("clients", "type ipv4_addr : mark; flags dynamic,timeout; timeout 2m;");
    for (int i = 0; i < 20_000; i++) {
      replicateElement(map, i, 0x200, TIMEOUT_MS - random.nextInt(400));
    }
    ScopeReport report = write(map);
    assertThat(report.complete()).as("%s", report).isTrue();
    assertThat(report.applied() + report.expired()).isEqualTo(20_000);
  }

  @Test
  void stopsWritingBetweenChunksWhenWritePermissionIsRevoked() throws Exception {
    MapShape map =
        createMap("clients", "type ipv4_addr : mark; flags dynamic,timeout; timeout 2m;");
    for (int i = 0; i < 3 * NftElementWriter.CHUNK_SIZE; i++) {
      replicateElement(map, i, 0x200, 0);
    }
    AtomicInteger chunks = new AtomicInteger();
    assertThatThrownBy(() -> write(map, () -> chunks.incrementAndGet() < 2))
        .isInstanceOf(FencedException.class);
    assertThat(kernelElements(map)).hasSize(NftElementWriter.CHUNK_SIZE);
  }

  @Test
  void refusesElementsWhoseBackendIsNotInTheBackendSet() throws Exception {
    MapShape map = createMap("served", "type ipv4_addr : mark; flags dynamic,timeout; timeout 2m;");
    replicateElement(map, 1, 0x200, 0);
    replicateElement(map, 2, 0x209, 0);
    assertThat(write(map).notes()).anyMatch(note -> note.contains("does not exist"));
    assertThat(kernelElements(map)).hasSize(2);
    host.run("nft", "add set inet shop backends { type mark; flags interval; }");
    assertThat(write(map).notes()).anyMatch(note -> note.contains("its keys are intervals"));
    host.run("nft", "delete set inet shop backends");
    host.run("nft", "flush map inet shop served");
    host.run("nft", "add set inet shop backends { type mark; elements = { 0x200, 0x201 }; }");
    assertThat(write(map).reasons()).containsOnly(entry(Reason.UNKNOWN_BACKEND, 1L));
    assertThat(kernelElements(map)).hasSize(1);
  }

  @Test
  void writesSetsAndConcatenatedKeysInNftFormat() throws Exception {
    host.run(
        "nft",
        "add set inet shop affinity-1/a/b__tcp/80 { type ipv4_addr; flags dynamic,timeout;"
            + " timeout 3h; }");
    MapShape set = kernel.find("inet shop affinity-1/a/b__tcp/80").orElseThrow();
    MapShape joined =
        createMap(
            "joined",
            "type ether_addr . ipv6_addr . inet_service . mark : ipv4_addr . inet_service;"
                + " flags timeout; timeout 1m;");
    cluster.applyAsIfCommittedByAnotherMember(
        new Mutation.Put(
            new NftEntry(
                    set.name(),
                    set.key(),
                    number(0x0A000001),
                    set.data(),
                    Bytes.EMPTY,
                    10_800_000,
                    System.currentTimeMillis())
                .toRecord()));
    ByteBuffer key = ByteBuffer.allocate(joined.key().bytes());
    key.put(new byte[] {2, 0, 0, 0, 0, 7, 0, 0}).putLong(0xfd00L << 48).putLong(9);
    key.putShort((short) 443).putShort((short) 0).putInt(0x200);
    ByteBuffer data = ByteBuffer.allocate(joined.data().bytes());
    data.putInt(0x0A02000B).putShort((short) 8080);
    cluster.applyAsIfCommittedByAnotherMember(
        new Mutation.Put(
            new NftEntry(
                    joined.name(),
                    joined.key(),
                    Bytes.of(key.array()),
                    joined.data(),
                    Bytes.of(data.array()),
                    90_000,
                    System.currentTimeMillis())
                .toRecord()));
    assertThat(write(set).applied()).isEqualTo(1);
    assertThat(write(joined).unchanged()).isEqualTo(1);
    assertThat(host.run("nft", "list set inet shop affinity-1/a/b__tcp/80"))
        .contains("10.0.0.1 expires 2h59m");
    assertThat(host.run("nft", "list map inet shop joined"))
        .contains("02:00:00:00:00:07 . fd00::9 . 443 . 0x00000200 timeout 1m30s expires 1m29s")
        .contains(" : 10.2.0.11 . 8080");
  }
}
