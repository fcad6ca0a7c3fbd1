package io.ssyncd.source.nft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;
import static org.awaitility.Awaitility.await;

import com.google.common.base.Splitter;
import com.google.common.net.InetAddresses;
import com.google.common.primitives.Longs;
import io.netty.util.NetUtil;
import io.ssyncd.session.Bytes;
import io.ssyncd.source.nft.Refusal.Why;
import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;

/**
 * Tests reading and writing each type of nftables map on a real kernel, and the writes that the
 * kernel rejects.
 */
@EnabledIf("io.ssyncd.testkit.NetworkNamespace#isRunningAsRoot")
@Tag("nftables")
class KernelMapsTest {
  private static final String CLIENTS = "inet shop clients";
  private static final long MINUTE = 60_000;

  /** The longest kernel timer tick, in milliseconds. */
  private static final long TICK = 10;

  private static NetworkNamespace namespace;

  private final long began = System.currentTimeMillis();

  @BeforeAll
  static void createNamespace() throws Exception {
    namespace = NetworkNamespace.create();
  }

  @AfterAll
  static void closeNamespace() throws Exception {
    namespace.close();
  }

  @AfterEach
  void clear() throws Exception {
    namespace.run("nft", "flush ruleset");
  }

  @Test
  void writtenElementsOfEveryTypeAreReadableWithNftCommand() throws Exception {
    List<String> types =
        List.of(
            "ipv4_addr = 10.1.0.7",
            "ipv6_addr = fd00::1:7",
            "ipv6_addr = ::ffff:10.1.0.7",
            "ether_addr = 02:00:00:0a:0b:ff",
            "inet_proto = 132",
            "inet_service = 65535",
            "mark = 0x00000201",
            "ipv4_addr . inet_service = 10.1.0.7 . 443",
            "ether_addr . inet_proto . mark = 02:00:00:0a:0b:ff . 6 . 0x80000201",
            "ipv6_addr . ipv4_addr . inet_service = fe80::7 . 1.2.3.4 . 1");
    List<String> families = List.of("netdev", "inet", "ip", "ip6", "bridge", "arp");
    for (String family : families) {
      namespace.run("nft", "add table " + family + " t");
      for (int i = 0; i < types.size(); i++) {
        String[] key = types.get(i).split(" = ");
        String[] data = types.get(types.size() - 1 - i).split(" = ");
        String map = family + " t persist-" + i + "/" + "x";
        namespace.run(
            "nft",
            "add map " + map + " { type " + key[0] + " : " + data[0] + "; flags timeout; }",
            "; add set " + map + ".set { type " + key[0] + "; timeout 1h; }");
      }
      try (NftMaps maps = namespace.callInNamespace(HostMaps::open)) {
        for (int i = 0; i < types.size(); i++) {
          String[] key = types.get(i).split(" = ");
          String[] data = types.get(types.size() - 1 - i).split(" = ");
          String map = family + " t persist-" + i + "/" + "x";
          assertRoundTrip(maps, map, key, data);
          assertRoundTrip(maps, map + ".set", key, new String[] {"", ""});
        }
      }
      namespace.run("nft", "flush ruleset");
    }
  }

  private void assertRoundTrip(NftMaps maps, String name, String[] key, String[] data)
      throws Exception {
    MapShape map = maps.find(name).orElseThrow();
    assertThat(map.key().toString()).isEqualTo(key[0]);
    assertThat(map.data().toString()).isEqualTo(data[0]);
    assertThat(map.objection()).isEmpty();
    Element element =
        new Element(
            bytes(map.key(), key[1]),
            data[1].isEmpty() ? Bytes.EMPTY : bytes(map.data(), data[1]),
            10 * MINUTE,
            System.currentTimeMillis() + 5 * MINUTE - 1000);
    assertThat(maps.write(map, List.of(), List.of(element))).isEmpty();
    String shown = namespace.run("nft", "-p", "get element " + name + " { " + key[1] + " }");
    assertThat(shown)
        .contains("elements = { " + key[1] + " timeout 10m expires 4m")
        .contains(data[1].isEmpty() ? " }" : " : " + data[1] + " }");
    Element there = list(maps, map).get(0);
    assertThat(there.key()).isEqualTo(element.key());
    assertThat(there.data()).isEqualTo(element.data());
    assertThat(there.timeoutMs()).isEqualTo(10 * MINUTE);
    assertThat(there.endMs()).isCloseTo(element.endMs(), within(expiryToleranceMs()));
    assertThat(maps.get(map, List.of(element.key()))).hasSize(1);
  }

  private static Bytes bytes(FieldTypes types, String text) {
    ByteBuffer all = ByteBuffer.allocate(types.bytes());
    Iterator<String> words = Splitter.on(" . ").split(text).iterator();
    for (FieldType field : types.fields()) {
      String word = words.next();
      all.position(all.position() + 3 & ~3);
      switch (field) {
        case IPV4_ADDR -> all.put(InetAddresses.forString(word).getAddress());
        case IPV6_ADDR -> all.put(NetUtil.getByName(word, true).getAddress());
        case ETHER_ADDR -> all.put(HexFormat.ofDelimiter(":").parseHex(word));
        case INET_PROTO, INET_SERVICE, MARK ->
            all.put(Longs.toByteArray(Long.decode(word)), 8 - field.bytes(), field.bytes());
      }
    }
    return types.swapMarks(Bytes.of(all.array()));
  }

  private static List<Element> list(NftMaps maps, MapShape map) throws IOException {
    List<Element> all = new ArrayList<>();
    maps.list(map, all::add);
    return all;
  }

  @Test
  void reportsMapPropertiesAndWhyAMapIsUnsupported() throws Exception {
    String longest = "m".repeat(255 - "inet shop ".length());
    namespace.run(
        "nft",
        """
        table inet shop {
          map clients { type ipv4_addr : mark; size 1000; flags dynamic,timeout; timeout 1d2h3m4s; }
          map like { typeof ip saddr . tcp dport : meta mark; flags timeout; counter; }
          set affinity-X/a__tcp/10.0.0.1/80 { type ipv4_addr; timeout 3h; }
          set forever { type ipv4_addr; }
          set networks { type ipv4_addr; flags interval,timeout; }
          set fixed { type ipv4_addr; flags constant; }
          map verdicts { type ipv4_addr : verdict; flags timeout; }
          map counted { type ipv4_addr : counter; flags timeout; }
          map names { type ipv4_addr : ifname; flags timeout; }
          set cards { type ifname . ipv4_addr; flags timeout; }
          set slowly { type ipv4_addr; timeout 1m; limit rate 1/second; }
          set fewer { type ipv4_addr; timeout 1m; counter quota 1 mbytes; }
          set %s { type ipv4_addr; timeout 1m; }
          set %sm { type ipv4_addr; timeout 1m; }
          chain some {
            ip saddr { 10.0.0.1, 10.0.0.2 } accept
          }
        }
        """
            .formatted(longest, longest));
    try (NftMaps maps = namespace.callInNamespace(HostMaps::open)) {
      List<MapShape> all = maps.all();
      MapShape clients = all.get(0);
      assertThat(clients.name()).isEqualTo(CLIENTS);
      assertThat(clients.timeoutMs()).isEqualTo((26 * 60 + 3) * MINUTE + 4_000);
      assertThat(clients.size()).isEqualTo(1_000);
      assertThat(all.get(1).key() + " : " + all.get(1).data())
          .isEqualTo("ipv4_addr . inet_service : mark");
      assertThat(all.get(2).name()).isEqualTo("inet shop affinity-X/a__tcp/10.0.0.1/80");
      assertThat(all.get(2).data()).isEqualTo(FieldTypes.NONE);
      assertThat(all.stream().map(map -> map.objection().orElse("")).toList())
          .containsExactly(
              "",
              "",
              "",
              "the map is declared without a timeout",
              "the map's keys are intervals",
              "the map is declared constant",
              "the map's values are verdicts",
              "the map's values are stateful objects",
              "the type of the map's values is not supported",
              "the type of the map's keys is not supported",
              "each element of the map has its own limit",
              "each element of the map has its own quota",
              "",
              "the map's name is longer than 255 bytes");
      for (MapShape each : all) {
        assertThat(maps.find(each.name())).contains(each);
      }
      assertThat(maps.find("inet shop nobody")).isEmpty();
      assertThat(maps.find("inet nowhere clients")).isEmpty();
      assertThat(maps.find("ip shop clients")).isEmpty();
      assertThat(maps.find("clients")).isEmpty();
    }
  }

  /** A ruleset reload creates a different map, even if its name and contents are the same. */
  @Test
  void mapIdentityChangesOnRecreationButNotOnFlush() throws Exception {
    String table = "add table inet shop; add map " + CLIENTS + " { type ipv4_addr : mark; }";
    String[] changes = {
      "delete map inet shop clients; " + table,
      "delete table inet shop; " + table,
      "flush ruleset; add table ip other; " + table,
    };
    namespace.run("nft", table);
    try (NftMaps maps = namespace.callInNamespace(HostMaps::open)) {
      Set<String> identities = new java.util.HashSet<>();
      for (String change : changes) {
        String before = maps.find(CLIENTS).orElseThrow().identity();
        namespace.run(
            "nft", "flush map " + CLIENTS + "; add map inet shop another { type mark : mark; }");
        assertThat(maps.find(CLIENTS).orElseThrow().identity()).isEqualTo(before);
        assertThat(identities.add(before)).isTrue();
        namespace.run("nft", change);
      }
      assertThat(identities).doesNotContain(maps.find(CLIENTS).orElseThrow().identity());
    }
  }

  /**
   * Deleting and re-adding an element must store exactly the new value and expiry, whatever the old
   * ones were.
   */
  @Test
  void writeStoresExactValueAndExpiryOfElement() throws Exception {
    try (NftMaps maps = namespace.callInNamespace(HostMaps::open)) {
      MapShape map = createClientsMap(maps, "flags timeout; timeout 10m; size 2;");
      long now = System.currentTimeMillis();
      Element first = element(1, 0x200, 0, now + MINUTE);
      Element second = element(2, 0x200, 0, now + 2 * MINUTE);
      assertThat(maps.write(map, List.of(), List.of(first, second))).isEmpty();
      assertHas(maps, map, first, second);

      // Although the map is full, an element's value, expiry and timeout can still be changed.
      for (Element other :
          List.of(
              element(1, 0x201, 0, now + MINUTE),
              element(1, 0x201, 0, now + 5 * MINUTE),
              element(1, 0x201, 0, now + MINUTE / 2),
              element(1, 0x201, 60 * MINUTE, now + 50 * MINUTE),
              element(1, 0x200, MINUTE, now + MINUTE / 2))) {
        assertThat(maps.write(map, List.of(other.key()), List.of(other))).isEmpty();
        assertHas(maps, map, other, second);
      }

      // After the clock is set back, the requested lifetime can exceed the map's timeout and must
      // be capped.
      Element late = element(1, 0x200, 0, now + 60 * MINUTE);
      assertThat(maps.write(map, List.of(late.key()), List.of(late))).isEmpty();
      assertHas(maps, map, element(1, 0x200, 0, now + 10 * MINUTE), second);

      // An expired element is deleted and not added again.
      Element over = element(1, 0x200, 0, now - 1);
      assertThat(maps.write(map, List.of(over.key()), List.of(over))).isEmpty();
      assertHas(maps, map, second);
      assertThat(maps.write(map, List.of(), List.of(over))).isEmpty();
      assertThat(maps.write(map, List.of(), List.of())).isEmpty();
      assertHas(maps, map, second);
    }
  }

  @Test
  void rejectedWriteNamesTheElementAndChangesNothing() throws Exception {
    try (NftMaps maps = namespace.callInNamespace(HostMaps::open)) {
      MapShape map = createClientsMap(maps, "flags timeout; timeout 10m; size 3;");
      long end = System.currentTimeMillis() + 5 * MINUTE;
      Element one = element(1, 0x200, 0, end);
      Element two = element(2, 0x200, 0, end);
      assertThat(maps.write(map, List.of(), List.of(one, two))).isEmpty();

      Element other = element(2, 0x201, 0, end);
      Element three = element(3, 0x200, 0, end);
      Element four = element(4, 0x200, 0, end);
      assertThat(maps.write(map, List.of(), List.of(three, two, one)))
          .containsExactly(new Refusal(two.key(), Why.THERE));
      assertThat(maps.write(map, List.of(one.key()), List.of(three, other)))
          .containsExactly(new Refusal(other.key(), Why.THERE));
      assertThat(maps.write(map, List.of(one.key(), three.key()), List.of(four)))
          .containsExactly(new Refusal(three.key(), Why.GONE));
      // Both the delete request and the add request contain an element that the kernel rejects.
      assertThat(maps.write(map, List.of(three.key()), List.of(four, two)))
          .containsExactly(new Refusal(three.key(), Why.GONE), new Refusal(two.key(), Why.THERE));
      assertThat(maps.write(map, List.of(), List.of(three, four)))
          .containsExactly(new Refusal(four.key(), Why.FULL));
      assertHas(maps, map, one, two);

      namespace.run("nft", "delete table inet shop");
      List<Bytes> key = List.of(one.key());
      assertThatThrownBy(() -> list(maps, map)).isInstanceOf(NoSuchFileException.class);
      assertThatThrownBy(() -> maps.get(map, key)).isInstanceOf(NoSuchFileException.class);
      assertThatThrownBy(() -> maps.write(map, key, List.of()))
          .isInstanceOf(NoSuchFileException.class)
          .hasMessage(CLIENTS);
      assertThatThrownBy(() -> maps.write(map, List.of(), List.of(one)))
          .isInstanceOf(NoSuchFileException.class);
    }
  }

  /** Counters and comments on an element must not disturb the parsing of its key and value. */
  @Test
  void readsElementsWithCountersCommentsOrNoExpiry() throws Exception {
    try (NftMaps maps = namespace.callInNamespace(HostMaps::open)) {
      MapShape map = createClientsMap(maps, "flags timeout; counter;");
      namespace.run(
          "nft",
          "add element "
              + CLIENTS
              + " { 10.0.0.1 timeout 1h comment \"a, { 9.9.9.9 : 1 }\" : 1,"
              + " 10.0.0.2 counter packets 3 bytes 99 timeout 2h expires 1h : 2, 10.0.0.3 : 3 }");
      long now = System.currentTimeMillis();
      assertHas(
          maps,
          map,
          element(1, 1, 60 * MINUTE, now + 60 * MINUTE),
          element(2, 2, 120 * MINUTE, now + 60 * MINUTE),
          element(3, 3, 0, 0));
    }
  }

  /**
   * An element replicated without its rate limit would make the rule drop all packets from that
   * client.
   */
  @Test
  void listingASetOmitsElementsThatHaveARateLimit() throws Exception {
    namespace.run(
        "nft",
        """
        table inet shop {
          set clients { type ipv4_addr; flags dynamic,timeout; timeout 1m; size 100; }
          chain in {
            type filter hook input priority 0
            ip saddr 127.0.0.1 update @clients { ip saddr limit rate over 10/second } drop
            ip saddr 10.0.0.2 update @clients { ip saddr counter }
          }
        }
        """);
    namespace.sendUdpPacketsToSelf("127.0.0.1", 1);
    namespace.addLoopbackAddress("10.0.0.2");
    namespace.sendUdpPacketsToSelf("10.0.0.2", 1);
    try (NftMaps maps = namespace.callInNamespace(HostMaps::open)) {
      MapShape map = maps.find(CLIENTS).orElseThrow();
      Bytes limited = Bytes.of(new byte[] {127, 0, 0, 1});
      Bytes counted = key(2);
      assertThat(namespace.run("nft", "list set " + CLIENTS)).contains("127.0.0.1 limit");
      assertThat(list(maps, map).stream().map(Element::key)).containsExactly(counted);
      assertThat(maps.get(map, List.of(limited, counted)).stream().map(Element::key))
          .containsExactly(counted);
    }
  }

  /** The kernel keeps an expired element for a few seconds, until its garbage collector runs. */
  @Test
  void listingOmitsExpiredElements() throws Exception {
    try (NftMaps maps = namespace.callInNamespace(HostMaps::open)) {
      MapShape map = createClientsMap(maps, "flags timeout; timeout 10m;");
      long end = System.currentTimeMillis() + 200;
      assertThat(maps.write(map, List.of(), List.of(element(1, 1, 0, end)))).isEmpty();
      await().until(() -> System.currentTimeMillis() > end + 2 * TICK);
      assertThat(maps.get(map, List.of(key(1)))).isEmpty();
      assertThat(list(maps, map)).isEmpty();
    }
  }

  @Test
  void largeBatchOfElementsCanBeWrittenAndReadBack() throws Exception {
    try (NftMaps maps = namespace.callInNamespace(HostMaps::open)) {
      MapShape map = createClientsMap(maps, "flags timeout; timeout 1h;");
      long now = System.currentTimeMillis();
      List<Element> all =
          IntStream.range(0, 20_000)
              .mapToObj(i -> element(i, i, 0, now + 30 * MINUTE + i))
              .toList();
      assertThat(maps.write(map, List.of(), all)).isEmpty();
      // The kernel grows the hash table in the background, and listings are inexact until it has
      // finished.
      await()
          .ignoreException(IllegalStateException.class)
          .untilAsserted(() -> assertHas(maps, map, all.toArray(Element[]::new)));
      List<Bytes> some = IntStream.range(19_900, 20_100).mapToObj(i -> key(i)).toList();
      assertThat(maps.get(map, some)).hasSize(100);
      // The last key does not exist. The write reports that key and deletes none of the others.
      List<Bytes> keys = IntStream.range(0, 20_001).mapToObj(i -> key(i)).toList();
      assertThat(maps.write(map, keys, List.of()))
          .containsExactly(new Refusal(key(20_000), Why.GONE));
      assertThat(maps.write(map, keys.subList(0, 20_000), List.of())).isEmpty();
      assertHas(maps, map);
    }
  }

  /**
   * Returns the tolerance for expiry times in milliseconds: the test's elapsed time plus two kernel
   * ticks.
   */
  private long expiryToleranceMs() {
    return System.currentTimeMillis() - began + 2 * TICK;
  }

  @Test
  void listingCanBeRetriedAfterTheConsumerThrows() throws Exception {
    try (NftMaps maps = namespace.callInNamespace(HostMaps::open)) {
      MapShape map = createClientsMap(maps, "flags timeout; timeout 1h;");
      // Use enough elements that the listing needs several reads.
      List<Element> all =
          IntStream.range(0, 2_000).mapToObj(i -> element(i, i, 0, began + 30 * MINUTE)).toList();
      assertThat(maps.write(map, List.of(), all)).isEmpty();
      for (int i = 0; i < 3; i++) {
        assertThatThrownBy(
                () ->
                    maps.list(
                        map,
                        each -> {
                          throw new IllegalStateException("enough");
                        }))
            .hasMessage("enough");
      }
      assertThat(list(maps, map)).hasSize(2_000);
      assertThat(maps.get(map, List.of(key(7)))).hasSize(1);
    }
  }

  private static MapShape createClientsMap(NftMaps maps, String rest) throws Exception {
    namespace.run(
        "nft",
        "add table inet shop; add map " + CLIENTS + " { type ipv4_addr : mark; " + rest + " }");
    return maps.find(CLIENTS).orElseThrow();
  }

  private static Element element(int client, int mark, long timeoutMs, long endMs) {
    ByteBuffer data = ByteBuffer.allocate(4).order(java.nio.ByteOrder.nativeOrder()).putInt(mark);
    return new Element(key(client), Bytes.of(data.array()), timeoutMs, endMs);
  }

  private static Bytes key(int client) {
    return Bytes.of(ByteBuffer.allocate(4).putInt(0x0a000000 + client).array());
  }

  /**
   * Asserts that the map contains exactly the expected elements, with approximately their expiry
   * times.
   */
  private void assertHas(NftMaps maps, MapShape map, Element... expected) throws Exception {
    java.util.Map<Bytes, Element> there =
        list(maps, map).stream().collect(Collectors.toMap(Element::key, each -> each));
    assertThat(there).hasSize(expected.length);
    for (Element each : expected) {
      Element found = there.get(each.key());
      assertThat(found).isNotNull();
      assertThat(found.data()).isEqualTo(each.data());
      assertThat(found.timeoutMs()).isEqualTo(each.timeoutMs());
      assertThat(found.endMs()).isCloseTo(each.endMs(), within(expiryToleranceMs()));
    }
  }
}
