package io.ssyncd.source.nft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.node.HostClock;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.source.polled.Reporter;
import io.ssyncd.source.polled.SourceHealth;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TableIntake;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.io.TempDir;

/** The source on a kernel's own maps. */
@Tag("long")
@EnabledIf("io.ssyncd.testkit.NetworkNamespace#allowed")
class NftSourceKernelTest {
  private static final String MAP = "inet shop clients";
  private static final Bytes MARK = Bytes.of((byte) 0, (byte) 2, (byte) 0, (byte) 0);
  private static final Duration PATIENCE = Duration.ofSeconds(60);

  private final TableIntake intake = new TableIntake();
  private NetworkNamespace namespace;
  private NftMaps maps;
  private NftSource source;

  @TempDir private Path dir;

  @BeforeEach
  void make() throws Exception {
    namespace = NetworkNamespace.create();
    load();
    maps = namespace.call(HostMaps::open);
    source = new NftSource(config(Duration.ofMillis(200)));
  }

  private static NftConfig config(Duration interval) {
    return new NftConfig(
        new MapGlobs(List.of("inet shop *")), interval, 10, true, Map.of(), Map.of());
  }

  @AfterEach
  void close() throws Exception {
    source.stop();
    maps.close();
    namespace.close();
  }

  /** Its threads are in the namespace of the one that starts them. */
  private void start() throws Exception {
    boolean unused =
        namespace.call(
            () -> {
              source.start(intake);
              return true;
            });
  }

  /** Loads the rules anew, as a service of the distribution does. */
  private void load() throws Exception {
    Path rules = dir.resolve("rules.nft");
    Files.writeString(
        rules,
        """
        flush ruleset
        table inet shop {
          map clients { type ipv4_addr : mark; flags dynamic,timeout; timeout 2m; size 262144; }
          chain choose {
            type filter hook input priority mangle; policy accept;
            ct state new counter
            udp dport 9 update @clients { ip saddr : 0x200 }
          }
        }
        """);
    namespace.run("nft", "-f", rules.toString());
  }

  private static Bytes client(int number) {
    return Bytes.of(ByteBuffer.allocate(4).putInt(0x0A000000 + number).array());
  }

  /** Writes elements of clients from..to. */
  private void write(int from, int to, long lifeMs) throws IOException {
    MapShape map = maps.find(MAP).orElseThrow();
    for (int at = from; at < to; at += 2_000) {
      long endMs = System.currentTimeMillis() + lifeMs;
      List<Element> elements =
          IntStream.range(at, Math.min(to, at + 2_000))
              .mapToObj(number -> new Element(client(number), MARK, 0, endMs))
              .toList();
      assertThat(maps.write(map, List.of(), elements)).isEmpty();
    }
  }

  private int held() {
    return intake.table().counts().getOrDefault(new Scope(Kind.NFT, MAP), 0);
  }

  private double looks() {
    return source.figures().stream()
        .filter(figure -> figure.name().equals("nft_looks"))
        .findFirst()
        .orElseThrow()
        .value();
  }

  /**
   * The kernel begins each piece of a listing at the first element anew: whoever stays is passed
   * over where others have gone meanwhile. So it is looked at until that has happened.
   */
  @Test
  void whoStaysIsNeverDeletedThoughListingsMissHim() throws Exception {
    int stay = 20_000;
    write(0, stay, 110_000);
    Reporter reporter = new Reporter(intake, new SourceHealth());
    FollowedMap map =
        new FollowedMap(maps.find(MAP).orElseThrow(), reporter, HostClock.system(), 10);
    AskedMaps asked = new AskedMaps(maps);
    for (int round = 0; asked.found.isEmpty() && round < 30; round++) {
      for (int part = 0; part < 20; part++) {
        int from = stay + part * 1_000;
        write(from, from + 1_000, 300 + part * 100);
      }
      do {
        assertThat(new MapLook(map, 0, () -> false).run(asked)).isTrue();
      } while (held() != stay); // fewer, if all listings so far have passed somebody over
    }

    assertThat(asked.found).as("who was there, and missing in a listing").isNotEmpty();
    assertThat(held()).isEqualTo(stay);
    assertThat(intake.offered())
        .filteredOn(each -> each instanceof Mutation.Delete gone && client(gone) < stay)
        .isEmpty();
  }

  private static int client(Mutation.Delete gone) {
    byte[] key = NftEntry.registers((OpaqueKey) gone.key()).toArray();
    return ByteBuffer.wrap(key).getInt() - 0x0A000000;
  }

  /** Remembers who was there when he was asked for. */
  private record AskedMaps(NftMaps maps, List<Element> found) implements NftMaps {
    AskedMaps(NftMaps maps) {
      this(maps, new ArrayList<>());
    }

    @Override
    public List<MapShape> all() throws IOException {
      return maps.all();
    }

    @Override
    public Optional<MapShape> find(String name) throws IOException {
      return maps.find(name);
    }

    @Override
    public void list(MapShape map, Consumer<Element> each) throws IOException {
      maps.list(map, each);
    }

    @Override
    public List<Element> get(MapShape map, Collection<Bytes> keys) throws IOException {
      List<Element> there = maps.get(map, keys);
      found.addAll(there);
      return there;
    }

    @Override
    public List<Refusal> write(MapShape map, Collection<Bytes> delete, Collection<Element> add)
        throws IOException {
      return maps.write(map, delete, add);
    }

    @Override
    public void close() {
      // It is the test's.
    }
  }

  @Test
  void aFlushDeletesAndAReloadIsWrittenBack() throws Exception {
    write(0, 10_000, 100_000);
    start();
    await().atMost(PATIENCE).until(() -> held() == 10_000);

    load();
    await().atMost(PATIENCE).until(() -> intake.replacements() == 1);
    assertThat(held()).isEqualTo(10_000);

    source.stop();
    write(0, 10_000, 100_000);
    start();
    double looks = looks();
    await().until(() -> looks() > looks + 1);
    namespace.run("nft", "flush map " + MAP);
    await().atMost(PATIENCE).until(() -> held() == 0);
    assertThat(intake.replacements()).isEqualTo(1);
  }

  /** With an interval that no test would wait for. */
  @Test
  void aNewClientIsToldWithoutALook() throws Exception {
    namespace.address("10.0.0.1");
    namespace.address("10.0.0.2");
    source = new NftSource(config(Duration.ofHours(1)));
    start();
    await().until(() -> looks() > 0);
    await()
        .until(
            () -> {
              namespace.packets("10.0.0.1", 1);
              return held() == 1;
            });
    double looks = looks();
    namespace.packets("10.0.0.2", 1);
    await().until(() -> held() == 2);
    assertThat(looks()).isEqualTo(looks);
  }

  @Test
  void aClientThatRestsIsKnownExactly() throws Exception {
    namespace.address("10.0.0.1");
    start();
    namespace.packets("10.0.0.1", 1);
    await().until(() -> held() == 1);
    namespace.packets("10.0.0.1", 1);

    await()
        .untilAsserted(
            () -> {
              MapShape map = maps.find(MAP).orElseThrow();
              Element there = maps.get(map, List.of(client(1))).get(0);
              NftEntry told =
                  NftEntry.of(intake.table().get(NftEntry.key(MAP, map.key(), client(1))))
                      .orElseThrow();
              assertThat(told.endMs() - there.endMs()).isBetween(-130L, 130L);
              assertThat(told.lifeMs()).isEqualTo(120_000);
              assertThat(map.data().text(told.data())).isEqualTo("0x200");
            });
  }
}
