package io.ssyncd.daemon.settings.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.InstanceOfAssertFactories.MAP;

import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigUtil;
import io.ssyncd.daemon.hooks.HookEvent;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.data.Dataset;
import io.ssyncd.data.DatasetReplicationConfig;
import io.ssyncd.data.SnapshotRetention;
import io.ssyncd.directories.DirectoryConfig;
import io.ssyncd.files.FileSet;
import io.ssyncd.log.AddressRange;
import io.ssyncd.log.Durability;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.tls.TlsFiles;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.sink.nft.NftEndpoints;
import io.ssyncd.sink.pound.PoundEndpoints;
import io.ssyncd.sink.recent.RecentEndpoints;
import io.ssyncd.source.nft.NftConfig;
import io.ssyncd.source.pound.PoundLinkConfig;
import io.ssyncd.source.pound.PoundctlTool;
import io.ssyncd.source.recent.Conntrack;
import io.ssyncd.source.recent.RecentConfig;
import io.ssyncd.source.recent.TablePolicy;
import io.ssyncd.source.recent.TablePolicy.Hits;
import io.ssyncd.testkit.release.EarlierReleases;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Checks that the configuration files of each release are still accepted and still have the same
 * meaning, except for the keys and values that the upgrade steps name.
 */
class ReleasedSettingsTest {
  private static final String ALL = "io.ssyncd.testkit.release.EarlierReleases#allVersions";
  private static final String RECORDED =
      "io.ssyncd.testkit.release.EarlierReleases#releasesWithRecordedTestData";
  private static final Feed MAPS = new Feed(Kind.NFT, Feed.ALL_TABLES);
  private static final Feed STICK_TABLES = new Feed(Kind.HAPROXY, Feed.ALL_TABLES);
  private static final String SINCE_1_1_0 =
      "io.ssyncd.testkit.release.EarlierReleases#releasesWithStickTablesAndMaps";

  /**
   * The keys whose defaults may differ from those of 1.1.0. A value that a file sets must not
   * change.
   *
   * <ul>
   *   <li>{@code haproxy.tables} was required, so its default had no effect.
   *   <li>{@code haproxy.materialise-interval} only delays the writes to a standby.
   * </ul>
   */
  private static final List<String> KEYS_WITH_CHANGEABLE_DEFAULTS =
      List.of("haproxy.tables", "haproxy.materialise-interval");

  @TempDir static Path etc;
  private static ReleasedConfigs configs;

  @BeforeAll
  static void createCredentials() throws Exception {
    configs = new ReleasedConfigs(etc);
  }

  private static Path baseline(String release) {
    return Path.of("src/test/resources/released", release);
  }

  private static Settings read(String release) throws Exception {
    return configs.read(baseline(release).resolve("ssyncd.conf"));
  }

  @ParameterizedTest
  @MethodSource(RECORDED)
  void fixturesCoverEverySettingOfPastReleases(String release) throws Exception {
    List<List<String>> set = new ArrayList<>();
    for (Path config : ReleasedConfigs.listConfigFiles(baseline(release))) {
      ConfigFactory.parseFile(config.toFile())
          .resolve()
          .getConfig("ssyncd")
          .entrySet()
          .forEach(entry -> set.add(ConfigUtil.splitPath(entry.getKey())));
    }
    assertThat(Files.readAllLines(baseline(release).resolve("keys.txt")))
        .isNotEmpty()
        .filteredOn(key -> set.stream().noneMatch(path -> matches(key, path)))
        .as("keys that no file sets")
        .isEmpty();
  }

  /**
   * Returns whether a path matches a key of the settings reference, in which an upper-case
   * component stands for any name.
   */
  private static boolean matches(String referenceKey, List<String> path) {
    List<String> words = ConfigUtil.splitPath(referenceKey);
    return words.size() == path.size()
        && IntStream.range(0, words.size())
            .allMatch(i -> words.get(i).matches("[A-Z]+") || words.get(i).equals(path.get(i)));
  }

  @ParameterizedTest
  @MethodSource(RECORDED)
  void pastReleaseConfigsStillYieldTheSameValuesAndDefaults(String release) throws Exception {
    List<Path> files = ReleasedConfigs.listConfigFiles(baseline(release));
    assertThat(files).isNotEmpty();
    for (Path config : files) {
      List<String> values = new ArrayList<>(configs.values(config));
      // The default CPU limit is unchanged for Pound and the kernel, and no longer covers HAProxy.
      if (values.contains("follower.cpu-percent = 10, and no limit for HAProxy")) {
        values.add("follower.cpu-percent = 10");
      }
      // The upgrade steps name the new default gate, which is the old one without the guard.
      if (values.contains("promotion.gate = auto")) {
        values.add("promotion.gate = priority");
      }
      List<String> recorded =
          new ArrayList<>(Files.readAllLines(ReleasedConfigs.valuesFile(config)));
      recorded.removeIf(configs::isExcused);
      for (String key : KEYS_WITH_CHANGEABLE_DEFAULTS) {
        if (!EarlierReleases.releasesSince120().contains(release)
            && !ConfigFactory.parseFile(config.toFile()).resolve().hasPath("ssyncd." + key)) {
          recorded.removeIf(line -> line.startsWith(key + " ="));
        }
      }
      assertThat(recorded)
          .as("values that the release read from %s", config)
          .isNotEmpty()
          .isSubsetOf(values);
    }
  }

  @ParameterizedTest
  @MethodSource(ALL)
  void readsNodeSettings(String release) throws Exception {
    Settings settings = read(release);
    NodeConfig node = settings.node();
    assertThat(node.dataDirectory()).isEqualTo(Path.of("/var/lib/ssyncd"));
    List<Feed> feeds = new ArrayList<>(List.of(Feed.farm("shop"), Feed.farm("api"), Feed.RECENT));
    if (!release.equals(EarlierReleases.FIRST)) {
      feeds.add(MAPS);
    }
    if (EarlierReleases.releasesWithStickTablesAndMaps().contains(release)) {
      feeds.add(STICK_TABLES);
      feeds.add(new Feed(Kind.HAPROXY_CERT, Feed.ALL_TABLES));
      feeds.add(new Feed(Kind.HAPROXY_SERVER, Feed.ALL_TABLES));
      feeds.add(new Feed(Kind.HAPROXY_MAP, Feed.ALL_TABLES));
    }
    assertThat(node.feeds()).containsExactlyInAnyOrderElementsOf(feeds);
    assertThat(node.limits().maxHttpSessions()).isEqualTo(12_345);
    assertThat(node.limits().maxRecentEntries()).isEqualTo(54_321);
    assertThat(node.digestEvery()).isEqualTo(Duration.ofSeconds(31));
    assertThat(node.clockLimit()).isEqualTo(Duration.ofSeconds(2));
    assertThat(settings.minFreeBytes()).isEqualTo(161L << 20);
  }

  @ParameterizedTest
  @MethodSource(ALL)
  void readsClusterSettings(String release) throws Exception {
    LogConfig log = read(release).node().log();
    assertThat(log.member()).isEqualTo("lb1");
    assertThat(log.cluster()).isEqualTo("prod");
    assertThat(log.members())
        .isEqualTo(
            Map.of(
                "lb1", new LogConfig.MemberAddress("10.0.0.1", 7777, false),
                "lb2", new LogConfig.MemberAddress("10.0.0.2", 7777, false),
                "w1", new LogConfig.MemberAddress("10.0.0.3", 7777, true)));
    assertThat(log.allow()).containsExactly(AddressRange.parse("10.0.0.0/24"));
    assertThat(log.electionTimeout()).isEqualTo(Duration.ofMillis(600));
    assertThat(log.heartbeat()).isEqualTo(Duration.ofMillis(110));
    assertThat(log.durability()).isEqualTo(Durability.FSYNC);
    assertThat(log.tls()).contains(TlsFiles.in(etc, "lb1"));
  }

  @ParameterizedTest
  @MethodSource(ALL)
  void readsListenerSettings(String release) throws Exception {
    Settings settings = read(release);
    assertThat(settings.control().socket()).isEqualTo(Path.of("/run/ssyncd/ssyncd.sock"));
    assertThat(settings.control().mode()).isEqualTo(PosixFilePermissions.fromString("rw-rw----"));
    assertThat(settings.control().group()).contains("root");
    assertThat(settings.legacy().socket()).contains(Path.of("/tmp/ssyncd_path"));
    assertThat(settings.legacy().listen())
        .contains(InetSocketAddress.createUnresolved("10.0.0.1", 7779));
    assertThat(settings.legacy().allow()).containsExactly(AddressRange.parse("10.0.0.2"));
    assertThat(settings.metrics()).contains(new InetSocketAddress("127.0.0.1", 7780));
  }

  @ParameterizedTest
  @MethodSource(ALL)
  void readsFailoverAndKeepalivedSettings(String release) throws Exception {
    Settings settings = read(release);
    NodeConfig.Promotion promotion = settings.node().promotion();
    assertThat(promotion.vip()).containsExactly(InetAddress.getByName("10.0.0.100"));
    assertThat(promotion.trackFile()).contains(Path.of("/run/ssyncd/ready"));
    assertThat(promotion.deadline()).isEqualTo(Duration.ofSeconds(11));
    assertThat(promotion.gate()).isEqualTo(NodeConfig.Gate.STRICT);
    assertThat(promotion.following())
        .isEqualTo(
            new NodeConfig.Following(
                true,
                Optional.of(Path.of("/run/ssyncd/keepalived.fifo")),
                List.of("VI_1"),
                Duration.ofSeconds(6)));
    assertThat(settings.hooks().commands())
        .containsEntry(HookEvent.INGESTING, List.of("/bin/true", "up"))
        .containsEntry(HookEvent.FOLLOWER, List.of("/bin/true"))
        .hasSize(release.equals(EarlierReleases.FIRST) ? 2 : 11);
    assertThat(settings.hooks().timeout()).isEqualTo(Duration.ofSeconds(12));
  }

  @ParameterizedTest
  @MethodSource(ALL)
  void readsFarmAndRecentTableSettings(String release) throws Exception {
    Settings settings = read(release);
    NodeConfig.Materialise standbySync = settings.node().materialise();
    assertThat(standbySync.keeps(Feed.farm("shop"))).isTrue();
    assertThat(standbySync.keeps(Feed.farm("api"))).isFalse();
    assertThat(standbySync.keeps(Feed.RECENT)).isTrue();
    assertThat(standbySync.pauses())
        .containsEntry(Kind.HTTP, Duration.ofSeconds(32))
        .containsEntry(Kind.RECENT, Duration.ofSeconds(2));
    assertThat(standbySync.cpuPercent()).isEqualTo(11);
    PoundEndpoints pounds = settings.kind(PoundEndpoints.class);
    assertThat(pounds.configuration("shop")).contains(Path.of("/etc/pound/shop.cfg"));
    PoundLinkConfig shop = pounds.link("shop");
    assertThat(shop.user()).contains("root");
    assertThat(shop.deleteHold()).isEqualTo(Duration.ofSeconds(61));
    assertThat(shop.dumpQuiet()).isEqualTo(Duration.ofMillis(300));
    assertThat(shop.thinning().least()).isEqualTo(Duration.ofSeconds(2));
    assertThat(shop.thinning().fraction()).isEqualTo(21);
    assertThat(pounds)
        .extracting("tools", MAP)
        .containsExactly(
            Map.entry(
                "api",
                new PoundctlTool(
                    Path.of("/usr/local/sbin/poundctl"),
                    Path.of("/run/pound/api.ctl"),
                    Duration.ofSeconds(10))));
    RecentConfig tables = settings.kind(RecentEndpoints.class).config();
    assertThat(tables.tables()).containsExactly("_*");
    assertThat(tables.interval()).isEqualTo(Duration.ofMillis(210));
    assertThat(tables.scratchTable()).contains("ssyncd_scratch");
    assertThat(tables.policies())
        .containsExactly(
            new TablePolicy("_*", Optional.of(Duration.ofSeconds(120)), Hits.PRESENCE));
  }

  @ParameterizedTest
  @MethodSource(RECORDED)
  void readsControlSocketGroupsAndAllHooks(String release) throws Exception {
    Settings settings = read(release);
    assertThat(settings.control().viewers()).contains("daemon");
    assertThat(settings.control().secrets()).contains("bin");
    Map.of(
            HookEvent.ELECTED, "elected",
            HookEvent.CAUGHT_UP, "caught-up",
            HookEvent.WRITING, "writing",
            HookEvent.VERIFIED, "verified",
            HookEvent.DRAINING, "draining",
            HookEvent.QUORUM_LOST, "quorum-lost",
            HookEvent.QUORUM_BACK, "quorum-back",
            HookEvent.ANY, "any",
            HookEvent.DATA_LIVE, "data-live")
        .forEach(
            (event, key) ->
                assertThat(settings.hooks().commands())
                    .containsEntry(event, List.of("/bin/true", key)));
  }

  @ParameterizedTest
  @MethodSource(RECORDED)
  void readsNftablesMaps(String release) throws Exception {
    Settings settings = read(release);
    NftConfig nft = settings.kind(NftEndpoints.class).config();
    assertThat(nft.maps()).hasToString("inet shop clients*, ip nftlb persist-*");
    assertThat(nft.interval()).isEqualTo(Duration.ofMillis(220));
    assertThat(nft.refreshPercent()).isEqualTo(12);
    assertThat(nft.conntrack()).isFalse();
    assertThat(nft.backends()).isEqualTo(Map.of("inet shop clients*", "inet shop backends"));
    assertThat(nft.fromRecent())
        .isEqualTo(
            Map.of("inet shop clients4", new NftConfig.RecentTables("_shop_0x*_sessions", 121)));
    assertThat(settings.node().limits().others()).containsEntry(Kind.NFT, 23_456);
    assertThat(settings.node().materialise().keeps(MAPS)).isFalse();
    assertThat(settings.node().materialise().pauses())
        .containsEntry(Kind.NFT, Duration.ofSeconds(3));
  }

  @ParameterizedTest
  @MethodSource(SINCE_1_1_0)
  void readsStickTableSettings(String release) throws Exception {
    NodeConfig node = read(release).node();
    assertThat(node.limits().others()).containsEntry(Kind.HAPROXY, 34_567);
    assertThat(node.materialise().keeps(STICK_TABLES)).isTrue();
    assertThat(node.materialise().pauses()).containsEntry(Kind.HAPROXY, Duration.ofSeconds(4));
  }

  @ParameterizedTest
  @MethodSource(SINCE_1_1_0)
  void readsTimersAndFileSetFilter(String release) throws Exception {
    assertThat(read(release).node().commitInterval()).isEqualTo(Duration.ofMillis(25));
    Settings settings = configs.read(baseline(release).resolve("plain-text.conf"));
    assertThat(settings.node().log().electionTimeout()).isEqualTo(Duration.ofMillis(150));
    assertThat(settings.node().log().heartbeat()).isEqualTo(Duration.ofMillis(30));
    assertThat(settings.files().orElseThrow()).flatMap(FileSet::only).containsExactly("*.pem");
  }

  @ParameterizedTest
  @MethodSource(RECORDED)
  void readsFileSetsAndDatasets(String release) throws Exception {
    Settings settings = read(release);
    assertThat(settings.files().orElseThrow())
        .containsExactly(
            new FileSet(
                "haproxy",
                Path.of("/srv/haproxy"),
                List.of("lb1"),
                List.of("/bin/true", "-c"),
                List.of("/bin/false"),
                false,
                List.of("*.state", "cache/"),
                Duration.ofMillis(230),
                13,
                List.of()));
    List<String> unreplicated = release.equals("1.0.0") ? List.of() : List.of("cache");
    assertThat(settings.data())
        .contains(
            new DatasetReplicationConfig(
                7781,
                Duration.ofSeconds(33),
                new SnapshotRetention(1, 2, 3, 4),
                Duration.ofDays(5),
                14,
                15_000_000,
                3,
                List.of(
                    new Dataset(
                        "www", Dataset.FileSystem.ZFS, "tank/www", "tank/ssyncd", List.of()),
                    new Dataset(
                        "acme",
                        Dataset.FileSystem.BTRFS,
                        "/srv/acme",
                        "/srv/.ssyncd",
                        unreplicated))));
  }

  @ParameterizedTest
  @MethodSource(RECORDED)
  void readsPastReleaseConfigWithTlsDisabled(String release) throws Exception {
    Settings settings = configs.read(baseline(release).resolve("plain-text.conf"));
    assertThat(settings.node().dataDirectory()).isEqualTo(Path.of("/srv/lb2"));
    assertThat(settings.control().socket()).isEqualTo(Path.of("/srv/run/lb2.sock"));
    assertThat(settings.control().mode()).isEqualTo(PosixFilePermissions.fromString("rw-r-----"));
    assertThat(settings.metrics()).isEmpty();
    assertThat(settings.node().log().tls()).isEmpty();
    assertThat(settings.node().log().key()).isPresent();
    assertThat(settings.node().materialise().keeps(Feed.RECENT)).isFalse();
    PoundEndpoints pounds = settings.kind(PoundEndpoints.class);
    assertThat(pounds.configuration("other")).contains(Path.of("/srv/pound/other.cfg"));
    assertThat(pounds.link("api").socketDirectory()).isEqualTo(Path.of("/run/pound"));
    assertThat(pounds).extracting("tools.api.timeout").isEqualTo(Duration.ofSeconds(9));
    RecentConfig tables = settings.kind(RecentEndpoints.class).config();
    assertThat(tables.procDir()).isEqualTo(Path.of("/srv/proc/xt_recent"));
    assertThat(tables.conntrack()).isEqualTo(Conntrack.OFF);
    assertThat(tables.policies()).map(TablePolicy::hits).containsExactly(Hits.REPLAY);
    assertThat(settings.files().orElseThrow()).map(FileSet::name).containsExactly("certs");
    assertThat(settings.data().orElseThrow().bytesPerSecond()).isZero();
  }

  @ParameterizedTest
  @MethodSource(EarlierReleases.SINCE_1_2_0)
  void readsSharedDirectoriesAndProbes(String release) throws Exception {
    Settings settings = read(release);
    assertThat(settings.directories())
        .containsExactly(
            new DirectoryConfig(
                "uploads",
                Path.of("/srv/uploads"),
                List.of("lb1", "w1"),
                List.of("w1"),
                List.of("*.part"),
                Duration.ofMillis(250),
                17L << 20,
                Duration.ofSeconds(34),
                Duration.ofSeconds(35),
                Duration.ofHours(2),
                Duration.ofHours(36),
                18,
                List.of(),
                19,
                Duration.ofSeconds(37)));
    assertThat(settings.node().promotion().probes().list())
        .containsExactly(
            new NodeConfig.Probe(
                "shop",
                NodeConfig.Probe.Type.HTTPS,
                Optional.of(InetAddress.getByName("10.0.0.100")),
                8443,
                "shop.example",
                "/health",
                List.of(200, 401),
                Duration.ofSeconds(3),
                /* standbys= */ false,
                NodeConfig.Probe.ProxyProtocol.NONE));
  }
}
