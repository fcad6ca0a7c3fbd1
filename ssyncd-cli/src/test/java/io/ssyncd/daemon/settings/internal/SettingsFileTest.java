package io.ssyncd.daemon.settings.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.InstanceOfAssertFactories.MAP;

import io.ssyncd.daemon.hooks.HookEvent;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.log.AddressRange;
import io.ssyncd.log.Durability;
import io.ssyncd.log.tls.Authority;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.NodeConfig.Following;
import io.ssyncd.node.NodeConfig.Gate;
import io.ssyncd.node.Warning;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.sink.pound.PoundEndpoints;
import io.ssyncd.sink.recent.RecentEndpoints;
import io.ssyncd.source.pound.PoundctlTool;
import io.ssyncd.source.pound.Thinning;
import io.ssyncd.source.recent.Conntrack;
import io.ssyncd.source.recent.RecentConfig;
import io.ssyncd.source.recent.TablePolicy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class SettingsFileTest {
  private static final String MINIMAL_CONFIG =
      """
      ssyncd {
        node = lb1
        cluster {
          tls { enabled = false }
          members { lb1 { address = "127.0.0.1:7777" } }
        }
      }
      """;

  @TempDir Path dir;

  @Test
  void onlyNodeNameMemberListAndTlsSettingsAreRequired() throws Exception {
    Settings settings = SettingsFile.read(file(MINIMAL_CONFIG));

    assertThat(settings.node().name()).isEqualTo("lb1");
    assertThat(settings.node().dataDirectory()).isEqualTo(Path.of("/var/lib/ssyncd"));
    assertThat(settings.node().log().electionTimeout()).isEqualTo(Duration.ofMillis(500));
    assertThat(settings.node().log().heartbeat()).isEqualTo(Duration.ofMillis(100));
    assertThat(settings.node().log().durability()).isEqualTo(Durability.FSYNC);
    assertThat(settings.node().promotion().deadline()).isEqualTo(Duration.ofSeconds(10));
    assertThat(settings.node().clockLimit()).isEqualTo(Duration.ofSeconds(1));
    assertThat(recent(settings).conntrack()).isEqualTo(Conntrack.AUTO);
    assertThat(settings.node().promotion().gate()).isEqualTo(Gate.AUTO);
    assertThat(settings.node().limits().maxHttpSessions()).isEqualTo(2_000_000);
    assertThat(settings.control().socket()).isEqualTo(Path.of("/run/ssyncd/ssyncd.sock"));
    assertThat(PosixFilePermissions.toString(settings.control().mode())).isEqualTo("rw-rw----");
    PoundEndpoints pound = settings.kind(PoundEndpoints.class);
    assertThat(pound.link("f1").socketDirectory()).isEqualTo(Path.of("/tmp"));
    assertThat(pound.configuration("f1")).contains(Path.of("/etc/pound/f1.cfg"));
    assertThat(pound.link("f1").thinning()).isEqualTo(Thinning.DEFAULT);
    assertThat(pound).extracting("tools", MAP).isEmpty();
    assertThat(settings.metrics().map(at -> at.getPort())).contains(7780);
    assertThat(settings.node().feeds()).isEmpty();
  }

  @Test
  void shortTimersSetElectionTimeoutAndHeartbeat() throws Exception {
    Settings settings = SettingsFile.read(file(MINIMAL_CONFIG + "ssyncd.cluster.timers = short"));

    assertThat(settings.node().log().electionTimeout()).isEqualTo(Duration.ofMillis(150));
    assertThat(settings.node().log().heartbeat()).isEqualTo(Duration.ofMillis(30));
  }

  @ParameterizedTest
  @ValueSource(strings = {"election-timeout = 500 ms", "heartbeat = 100 ms"})
  void rejectsShortTimersThatAnotherKeyWouldOverride(String line) throws Exception {
    Path config = file(MINIMAL_CONFIG + "ssyncd.cluster { timers = short, " + line + " }");

    assertThatThrownBy(() -> SettingsFile.read(config))
        .hasMessageContaining("cluster.timers")
        .hasMessageContaining("an election timeout of 150 ms and a heartbeat of 30 ms");
  }

  private static RecentConfig recent(Settings settings) {
    return settings.kind(RecentEndpoints.class).config();
  }

  @Test
  void readsEverySettingOfDocumentedExample() throws Exception {
    Settings settings =
        SettingsFile.read(
            file(
                """
                ssyncd {
                  node = lb1
                  data-dir = /var/lib/x
                  control { socket = /run/x/s.sock, mode = "0600", group = adm }
                  cluster {
                    name = prod
                    members {
                      lb1 { address = "10.0.0.1:7777" }
                      lb2 { address = "[2001:db8::2]:7777" }
                      w1  { address = "10.0.0.3:7777", witness = true }
                    }
                    election-timeout = 1 s
                    heartbeat = 50 ms
                    clock-limit = 250 ms
                    allow = ["10.0.0.0/24", "2001:db8::/64"]
                    tls { enabled = false }
                  }
                  http   { socket-dir = /tmp, farms { f1 { config = /etc/pound/f1.cfg
                           poundctl { program = /usr/sbin/poundctl, socket = /run/pound/f1.ctl
                                      timeout = 3 s } }, f2 {} } }
                  recent { enabled = true, tables = ["_web_*"], interval = 100 ms
                           conntrack = /opt/bin/conntrack
                           policies { "_web_*" { seconds = 120, hits = replay } } }
                  promotion { vip = ["10.0.0.9"], track-file = /run/x/ready
                              deadline = 5 s, gate = strict, notify-fifo = /run/x/fifo
                              instances = [VI_1], follow-vip = true, hold-down = 9 s }
                  metrics { listen = off }
                }
                """));

    assertThat(settings.node().log().members().get("lb2").text()).isEqualTo("[2001:db8::2]:7777");
    assertThat(settings.node().log().members().get("w1").witness()).isTrue();
    assertThat(settings.node().log().allow())
        .containsExactly(
            AddressRange.parse("10.0.0.0/24"), AddressRange.parse("2001:db8:0:0:0:0:0:0/64"));
    assertThat(settings.node().feeds())
        .containsExactly(Feed.farm("f1"), Feed.farm("f2"), Feed.RECENT);
    PoundEndpoints pound = settings.kind(PoundEndpoints.class);
    assertThat(pound.files())
        .containsEntry("http.farms.f1.config", "/etc/pound/f1.cfg")
        .doesNotContainKey("http.farms.f2.config");
    assertThat(pound)
        .extracting("tools", MAP)
        .containsOnly(
            Map.entry(
                "f1",
                new PoundctlTool(
                    Path.of("/usr/sbin/poundctl"),
                    Path.of("/run/pound/f1.ctl"),
                    Duration.ofSeconds(3))));
    assertThat(recent(settings).policies())
        .containsExactly(
            new TablePolicy(
                "_web_*", Optional.of(Duration.ofSeconds(120)), TablePolicy.Hits.REPLAY));
    assertThat(recent(settings).interval()).isEqualTo(Duration.ofMillis(100));
    assertThat(settings.node().clockLimit()).isEqualTo(Duration.ofMillis(250));
    assertThat(recent(settings).conntrack()).isEqualTo(Conntrack.by(Path.of("/opt/bin/conntrack")));
    assertThat(settings.node().promotion().gate()).isEqualTo(Gate.STRICT);
    assertThat(settings.node().promotion().following())
        .isEqualTo(
            new Following(
                true, Optional.of(Path.of("/run/x/fifo")), List.of("VI_1"), Duration.ofSeconds(9)));
    assertThat(settings.metrics()).isEmpty();
    assertThat(settings.warnings()).extracting(Warning::code).contains("plain-text");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "election-timeout = soon | :7: ssyncd.cluster.election-timeout",
        "heartbeat = 400 ms | :7: ssyncd.cluster.heartbeat must be at most half",
        "hartbeat = 1 ms | :7: ssyncd.cluster.hartbeat is unknown; did you mean heartbeat?",
        "members { lb2 { adress = x } } | ssyncd.cluster.members.lb2.address is missing",
        "members { lb2 { address = x } } | :7: ssyncd.cluster.members.lb2.address must be"
            + " HOST:PORT",
        "members { lb2 { address = \"h:70000\" } } | :7: ssyncd.cluster.members.lb2.address must be"
            + " HOST:PORT",
        "members { \"a b\" { address = \"h:1\" } } | :7: ssyncd.cluster.members.\"a b\" is not a"
            + " valid member",
        "members { lb2 { address = \"10.0.0.2:1\", witness = 7 } } | :7:"
            + " ssyncd.cluster.members.lb2",
        "name = \"a b\" | :7: ssyncd.cluster.name must consist",
        "key-file = /x/k | :7: ssyncd.cluster.key-file cannot be used: the key file /x/k does not",
        "tls { certificate = /x/c, key = /x/k, ca = /x/ca }, key-file = /x/k | :7:"
            + " ssyncd.cluster.key-file cannot be combined with TLS",
        "tls { certificate = x } | :7: ssyncd.cluster.tls.key is missing",
        "tls { certificate = \"\", key = \"\", ca = \"\" } | :7: ssyncd.cluster.tls.ca is empty",
        "members { lb2 { address = \"\" } } | :7: ssyncd.cluster.members.lb2.address is empty",
        "tls { } | :7: ssyncd.cluster.tls needs certificate, key and ca",
        "tls { certificate = /x/c, key = /x/k, ca = /x/ca } | :7: ssyncd.cluster.tls.certificate"
            + " /x/c: the file does not exist",
        "tls { certficate = x } | ssyncd.cluster.tls.certficate is unknown; did you mean"
            + " certificate?",
      })
  void invalidClusterSettingIsReportedWithFileAndLine(String line, String expected) {
    Path file =
        file(
            """
            ssyncd {
              node = lb1
              cluster {
                members {
                  lb1 { address = "127.0.0.1:7777" }
                }
            """
                + line.replace("tls {", "tls { enabled = true, ")
                + (line.startsWith("tls") ? "" : "\n tls { enabled = false }")
                + "\n }\n}\n");
    assertThatThrownBy(() -> SettingsFile.read(file))
        .isInstanceOf(SettingsException.class)
        .hasMessageContaining(file.toString())
        .hasMessageContaining(expected);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "nod = x | :7: ssyncd.nod is unknown; did you mean node?",
        "node = \"\" | :7: ssyncd.node is empty",
        "data-dir = \"\" | :7: ssyncd.data-dir is empty",
        "promotion { track-file = \"\" } | :7: ssyncd.promotion.track-file is empty",
        "control { mode = \"rw\" } | :7: ssyncd.control.mode must be three octal digits",
        "http { farms { \"a/b\" {} } } | :7: ssyncd.http.farms.\"a/b\" is not a valid farm",
        "http { farms { abcdefghijklmnopqrstuvwxyz0 {} } } | 1 to 26 bytes, but has 27",
        "http { farms { f1 { confg = x } } } | :7: ssyncd.http.farms.f1.confg is unknown",
        "http { farms { f1 { poundctl { program = /x } } } } | f1.poundctl.socket is missing",
        "http { farms { f1 { poundctl { program = \"poundctl -X\", socket = /s } } } } |"
            + " f1.poundctl.program must be an absolute path, not poundctl -X",
        "http { config-pattern = /etc/x } | :7: ssyncd.http.config-pattern must be a path with %s",
        "http { max-sessions = 0 } | :7: ssyncd.http.max-sessions must be between 1 and",
        "http = 5 | :7: ssyncd.http must be a section",
        "http { thinning { least = 0 s } } | :7: ssyncd.http.thinning.least must be between 1 s"
            + " and",
        "http { thinning { least = 2 h } } | :7: ssyncd.http.thinning.least must be between 1 s"
            + " and",
        "http { thinning { fraction = 1 } } | :7: ssyncd.http.thinning.fraction must be between 2"
            + " and 1000",
        "http { thinning { fracton = 9 } } | did you mean fraction?",
        "http { thinning = 5 s } | :7: ssyncd.http.thinning must be a section",
        "recent { interval = 1 ms } | :7: ssyncd.recent.interval must be between 10 ms and",
        "recent { conntrack = on } | :7: ssyncd.recent.conntrack must be auto, off, or",
        "promotion { vip = [\"example.org\"] } | :7: ssyncd.promotion.vip must be a list of IP"
            + " addresses",
        "promotion { follow-vip = true } | :7: ssyncd.promotion.follow-vip requires promotion.vip",
        "promotion { gate = strict } | :7: ssyncd.promotion.gate is strict, which requires"
            + " promotion.track-file",
        "promotion { instances = [VI_1] } | :7: ssyncd.promotion.instances requires"
            + " promotion.notify-fifo",
        "promotion { hold-down = 0 s } | :7: ssyncd.promotion.hold-down must be between 100 ms and",
        "metrics { listen = here } | :7: ssyncd.metrics.listen must be HOST:PORT",
      })
  void invalidSettingIsReportedWithFileAndLine(String line, String expected) {
    Path file = file(MINIMAL_CONFIG.substring(0, MINIMAL_CONFIG.lastIndexOf('}')) + line + "\n}\n");
    assertThatThrownBy(() -> SettingsFile.read(file))
        .isInstanceOf(SettingsException.class)
        .hasMessageContaining(expected);
  }

  @ParameterizedTest
  @ValueSource(strings = {"members {}", "members {}, tls { enabled = false }"})
  void rejectsEmptyMemberList(String cluster) {
    assertThatThrownBy(
            () -> SettingsFile.read(file("ssyncd { node = lb1, cluster { " + cluster + " } }")))
        .isInstanceOf(SettingsException.class)
        .hasMessageContaining(":1: ssyncd.cluster.members is empty");
  }

  @Test
  void reportsEveryMissingTlsFile() {
    String tls = "tls { certificate = /x/lb1.crt, key = /x/lb1.key, ca = /x/ca.crt }";
    assertThatThrownBy(
            () -> SettingsFile.read(file(MINIMAL_CONFIG.replace("tls { enabled = false }", tls))))
        .isInstanceOfSatisfying(
            SettingsException.class,
            e ->
                assertThat(e.problems())
                    .hasSize(3)
                    .allMatch(problem -> problem.endsWith(": the file does not exist")));
  }

  @Test
  void reportsAllErrorsAtOnce() {
    Path file = file("ssyncd { node = a, foo = 1\n cluster { bar = 2\n members {} } }");
    assertThatThrownBy(() -> SettingsFile.read(file))
        .isInstanceOfSatisfying(
            SettingsException.class, e -> assertThat(e.problems()).hasSizeGreaterThanOrEqualTo(2));
  }

  @Test
  void rejectsNodeNameMissingFromMemberList() {
    assertThatThrownBy(
            () -> SettingsFile.read(file(MINIMAL_CONFIG.replace("node = lb1", "node = lb9"))))
        .isInstanceOf(SettingsException.class)
        .hasMessageContaining(":2: ssyncd.node must be one of the names in cluster.members: [lb1]");
  }

  @Test
  void tlsSectionMayBeOmittedOnlyOnLoopback() throws Exception {
    String unstated = MINIMAL_CONFIG.replace("tls { enabled = false }", "");

    assertThat(SettingsFile.read(file(unstated)).warnings())
        .extracting(Warning::code)
        .contains("plain-text");
    assertThatThrownBy(() -> SettingsFile.read(file(unstated.replace("127.0.0.1", "10.0.0.1"))))
        .isInstanceOf(SettingsException.class)
        .hasMessageContaining("ssyncd.cluster.tls is missing");
  }

  @Test
  void unencryptedTrafficWarningSuggestsKeyFileOnlyIfUnset() throws Exception {
    Path key = Files.writeString(dir.resolve("key"), "0123456789abcdef".repeat(2));
    Files.setPosixFilePermissions(key, PosixFilePermissions.fromString("rw-------"));
    String without = MINIMAL_CONFIG.replace("127.0.0.1", "10.0.0.1");
    String with = without.replace("cluster {", "cluster { key-file = \"" + key + "\"");

    assertThat(plainText(without)).contains("plain text").contains("cluster.key-file");
    assertThat(plainText(with)).contains("plain text").doesNotContain("cluster.key-file");
    assertThat(SettingsFile.read(file(with)).node().log().key()).isPresent();

    Files.setPosixFilePermissions(key, PosixFilePermissions.fromString("rw-r--r--"));
    assertThatThrownBy(() -> SettingsFile.read(file(with))).hasMessageContaining("chmod 600");
  }

  private String plainText(String text) throws Exception {
    return SettingsFile.read(file(text)).warnings().stream()
        .filter(warning -> warning.code().equals("plain-text"))
        .map(Warning::text)
        .findFirst()
        .orElseThrow();
  }

  @Test
  void raftLogUsesFsyncByDefaultWithoutWarning() throws Exception {
    Settings settings = SettingsFile.read(file(MINIMAL_CONFIG));
    assertThat(settings.node().log().durability()).isEqualTo(Durability.FSYNC);
    assertThat(settings.warnings()).isEmpty();
  }

  @Test
  void warnsAboutWorldWritableControlSocket() throws Exception {
    String open = MINIMAL_CONFIG.replace("node = lb1", "node = lb1\n control { mode = \"0666\" }");
    assertThat(SettingsFile.read(file(open)).warnings())
        .extracting(Warning::code)
        .containsExactly("control-open");
    assertThat(SettingsFile.read(file(open.replace("0666", "0664"))).warnings())
        .as("who may not write may not connect")
        .isEmpty();
  }

  @Test
  void parsesMinimumFreeSpaceWithSizeUnit() throws Exception {
    assertThat(SettingsFile.read(file(MINIMAL_CONFIG)).minFreeBytes()).isEqualTo(160L << 20);
    String stated = MINIMAL_CONFIG.replace("cluster {", "cluster { min-free = 2 GiB");
    assertThat(SettingsFile.read(file(stated)).minFreeBytes()).isEqualTo(2L << 30);
    assertThatThrownBy(() -> SettingsFile.read(file(stated.replace("2 GiB", "1 KiB"))))
        .isInstanceOf(SettingsException.class)
        .hasMessageContaining("ssyncd.cluster.min-free")
        .hasMessageContaining("between 1 MiB and");
  }

  @Test
  @Tag("commands")
  void readsAndValidatesTlsCertificate() throws Exception {
    Authority authority = Authority.create(dir.resolve("tls"), "ssyncd");
    authority.issue("lb1", 10, dir.resolve("tls"));
    authority.issue("lb2", 30, dir.resolve("tls"));
    String secured =
        MINIMAL_CONFIG.replace(
            "tls { enabled = false }",
            """
            tls {
              certificate = DIR/${ssyncd.node}.crt
              key = DIR/${ssyncd.node}.key
              ca = DIR/ca.crt }\
            """
                .replace("DIR", dir.resolve("tls").toString()));

    Settings settings = SettingsFile.read(file(secured));
    assertThat(settings.node().log().tls().orElseThrow().certificate())
        .isEqualTo(dir.resolve("tls/lb1.crt"));
    assertThat(settings.warnings()).extracting(Warning::code).contains("certificate-expires");

    assertThatThrownBy(
            () -> SettingsFile.read(file(secured.replace("${ssyncd.node}.crt", "lb2.crt"))))
        .hasMessageContaining("ssyncd.cluster.tls.key ")
        .hasMessageContaining("does not match the certificate");
    assertThatThrownBy(() -> SettingsFile.read(file(secured.replace("${ssyncd.node}", "lb2"))))
        .hasMessageContaining("ssyncd.cluster.tls.certificate ")
        .hasMessageContaining("ssyncd://ssyncd/lb2, but this member is ssyncd://ssyncd/lb1");
  }

  @Test
  void errorForUnreadableFileIncludesItsPath() {
    for (Path path : List.of(dir, dir.resolve("absent.conf"))) {
      assertThatThrownBy(() -> SettingsFile.read(path))
          .isInstanceOf(SettingsException.class)
          .hasMessageContaining(path.toString());
    }
  }

  @Test
  void errorForMissingFileOmitsExceptionName() {
    assertThatThrownBy(() -> SettingsFile.read(dir.resolve("absent.conf")))
        .hasMessageContaining("absent.conf: the file does not exist")
        .hasMessageNotContaining("Exception");
  }

  @Test
  void errorInSubstitutedValueReportsItsLineNumber() {
    String secured =
        MINIMAL_CONFIG.replace(
            "tls { enabled = false }",
            "tls { key = /x/k, ca = /x/ca\n certificate = /x/${ssyncd.node}.crt }");
    assertThatThrownBy(() -> SettingsFile.read(file(secured)))
        .hasMessageContaining(
            ":5: ssyncd.cluster.tls.certificate /x/lb1.crt: the file does not exist");
  }

  @Test
  void twoMembersAtOneAddressAreRefused() {
    String twice =
        MINIMAL_CONFIG.replace("members {", "members {\n lb2 { address = \"127.0.0.1:7777\" }\n");
    assertThatThrownBy(() -> SettingsFile.read(file(twice)))
        .isInstanceOf(SettingsException.class)
        .hasMessageContaining(
            ":6: ssyncd.cluster.members.lb2.address is 127.0.0.1:7777, which is already the address"
                + " of lb1");
  }

  @Test
  void warnsAboutMissingOrMismatchedPoundConfiguration() throws Exception {
    Path other = Files.writeString(dir.resolve("shop.cfg"), "Name other\n");
    String farms =
        "http.farms { shop { config = \"" + other + "\" }, api { config = /x/api.cfg } }";
    Path file = file(MINIMAL_CONFIG.replace("node = lb1", "node = lb1\n" + farms));

    assertThat(SettingsFile.read(file).warnings())
        .satisfiesExactly(
            missing -> {
              assertThat(missing.code()).isEqualTo("no-configuration");
              assertThat(missing.text()).contains("http.farms.api.config", "/x/api.cfg");
            },
            misnamed -> {
              assertThat(misnamed.code()).isEqualTo("configuration-error");
              assertThat(misnamed.text()).contains(other + ": ", "\"other\"", "shop");
            });
  }

  @Test
  void syntaxErrorReportsLineNumber() {
    assertThatThrownBy(() -> SettingsFile.read(file("ssyncd {\n node = \"x\n}")))
        .isInstanceOf(SettingsException.class)
        .hasMessageContaining("ssyncd.conf:2: ");
  }

  @Test
  void standbySyncIsEnabledByDefaultAndConfigurable() throws Exception {
    NodeConfig.Materialise defaults = SettingsFile.read(file(MINIMAL_CONFIG)).node().materialise();
    assertThat(List.of(Feed.farm("shop"), Feed.RECENT, new Feed(Kind.NFT, Feed.ALL_TABLES)))
        .allMatch(defaults::keeps);
    NodeConfig.Materialise standbySync =
        SettingsFile.read(
                file(
                    MINIMAL_CONFIG
                        + """
                        ssyncd {
                          http {
                            materialise = continuous, materialise-interval = 7 s
                            farms { idle {}, busy { materialise = on-promotion } }
                          }
                          recent { materialise = on-promotion }
                          follower.cpu-percent = 25
                        }
                        """))
            .node()
            .materialise();
    assertThat(standbySync.keeps(Feed.farm("idle"))).isTrue();
    assertThat(standbySync.keeps(Feed.farm("busy"))).isFalse();
    assertThat(standbySync.keeps(Feed.farm("started-by-hand"))).isTrue();
    assertThat(standbySync.keeps(Feed.RECENT)).isFalse();
    assertThat(standbySync.pauses())
        .containsEntry(Kind.HTTP, Duration.ofSeconds(7))
        .containsEntry(Kind.RECENT, Duration.ofSeconds(1));
    assertThat(standbySync.cpuPercent()).isEqualTo(25);
    assertThatThrownBy(
            () -> SettingsFile.read(file(MINIMAL_CONFIG + "ssyncd.recent.materialise = always")))
        .hasMessageContaining(
            "ssyncd.recent.materialise must be one of [on-promotion, continuous]");
  }

  @Test
  void haproxyHasNoIntervalAndNoCpuLimitUnlessTheyAreSet() throws Exception {
    NodeConfig.Materialise defaults = SettingsFile.read(file(MINIMAL_CONFIG)).node().materialise();
    assertThat(defaults.pause(Kind.HAPROXY)).isZero();
    assertThat(defaults.pause(Kind.HTTP)).hasSeconds(1);
    assertThat(defaults.cpuPercent()).isEqualTo(10);
    assertThat(defaults.exemptFromCpuLimit())
        .containsExactlyInAnyOrder(
            Kind.HAPROXY, Kind.HAPROXY_SERVER, Kind.HAPROXY_MAP, Kind.HAPROXY_CERT);

    String explicit = "ssyncd { haproxy.materialise-interval = 1 s, follower.cpu-percent = 10 }";
    NodeConfig.Materialise limited =
        SettingsFile.read(file(MINIMAL_CONFIG + explicit)).node().materialise();
    assertThat(limited.pause(Kind.HAPROXY)).hasSeconds(1);
    assertThat(limited.exemptFromCpuLimit())
        .containsExactlyInAnyOrder(Kind.HAPROXY_SERVER, Kind.HAPROXY_MAP, Kind.HAPROXY_CERT);
  }

  @Test
  void readsHookCommandsWithArguments() throws Exception {
    Path hook = Files.writeString(dir.resolve("hook"), "#!/bin/sh\n");
    Files.setPosixFilePermissions(hook, PosixFilePermissions.fromString("rwxr-xr-x"));
    Settings settings =
        SettingsFile.read(
            file(
                MINIMAL_CONFIG
                    + "ssyncd.hooks { ingesting = [\"%s\", up, \"a b\"], any = \"%s\", timeout = 3 s }"
                        .formatted(hook, hook)));
    assertThat(settings.hooks().timeout()).isEqualTo(Duration.ofSeconds(3));
    assertThat(settings.hooks().commands())
        .containsEntry(HookEvent.INGESTING, List.of(hook.toString(), "up", "a b"))
        .containsEntry(HookEvent.ANY, List.of(hook.toString()));
  }

  @Test
  void invalidHookIsReportedWithItsKey() throws Exception {
    Path file = file(MINIMAL_CONFIG + "ssyncd.hooks { elected = /no/such/hook, any = [], on = x }");
    assertThatThrownBy(() -> SettingsFile.read(file))
        .isInstanceOfSatisfying(
            SettingsException.class,
            e ->
                assertThat(e.problems())
                    .anyMatch(p -> p.contains("ssyncd.hooks.elected") && p.contains("exist"))
                    .anyMatch(p -> p.contains("ssyncd.hooks.any"))
                    .anyMatch(p -> p.contains("ssyncd.hooks.on is unknown")));
  }

  private Path file(String text) {
    try {
      return Files.writeString(dir.resolve("ssyncd.conf"), text);
    } catch (IOException e) {
      throw new java.io.UncheckedIOException(e);
    }
  }
}
