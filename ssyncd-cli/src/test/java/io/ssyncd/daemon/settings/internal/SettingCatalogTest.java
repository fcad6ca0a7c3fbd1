package io.ssyncd.daemon.settings.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.ssyncd.daemon.SharedCertificates;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.source.settings.Reload;
import io.ssyncd.source.settings.Setting;
import io.ssyncd.source.settings.SettingGroup;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that the declarations agree with the keys that the daemon reads. */
class SettingCatalogTest {
  /** Has every section, so that every key is read. Names equal the reference's placeholders. */
  private static final String EVERY_SECTION =
      """
      ssyncd {
        node = NAME
        cluster.members.NAME.address = "127.0.0.1:1"
        legacy { listen = "127.0.0.1:2", allow = ["127.0.0.1"] }
        http.farms.FARM.poundctl { program = /P, socket = /S }
        recent.policies.GLOB {}
        nft { maps = ["ip t m"], from-recent."ip t m" { tables = "0x*", seconds = 1 } }
        promotion { probes.NAME {}, probe-addresses.NAME = "127.0.0.1" }
        files.sets.NAME.path = /srv/files
        data.sets.NAME { zfs = tank/live, copies = tank/copies }
        directories.sets.NAME.path = /srv/uploads
        cluster.tls { certificate = TLS/NAME.crt, key = TLS/NAME.key, ca = TLS/ca.crt }
      }
      """;

  @Test
  void everySettingIsDeclaredOnceWithADescription() {
    assertThat(paths()).doesNotHaveDuplicates();
    assertThat(SettingCatalog.all())
        .allSatisfy(entry -> assertThat(entry.helpText()).hasSizeGreaterThan(10).endsWith("."));
  }

  @Test
  void everyKeyThatIsReadIsDeclared(@TempDir Path tls) throws Exception {
    SharedCertificates.copy("NAME", tls);
    Settings settings =
        SettingsFile.parse(EVERY_SECTION.replace("TLS", '"' + tls.toString() + '"'), "test");
    assertThat(settings.values().keySet())
        .map(key -> key.replace("\"ip t m\"", "MAP"))
        .hasSizeGreaterThan(100)
        .filteredOn(key -> paths().stream().noneMatch(path -> (path + ".").startsWith(key + ".")))
        .isEmpty();
  }

  /** No parser accepts an object, so a key that is read causes an error about its type. */
  @ParameterizedTest
  @MethodSource("paths")
  void everyDeclaredKeyIsRead(String path) {
    String text = EVERY_SECTION + "ssyncd." + path + " { wrong = type }";
    assertThatExceptionOfType(SettingsException.class)
        .isThrownBy(() -> SettingsFile.parse(text, "test"))
        .withMessageContaining("ssyncd." + path + " has type OBJECT");
  }

  @ParameterizedTest
  @MethodSource("paths")
  void nulCharacterIsAnErrorInEverySetting(String path) {
    for (String value : List.of("\"/a\\u0000\"", "[\"/a\", \"\\u0000\"]", "{ \"\\u0000\" {} }")) {
      String text = EVERY_SECTION + "ssyncd." + path + " = " + value;

      assertThatExceptionOfType(SettingsException.class)
          .isThrownBy(() -> SettingsFile.parse(text, "test"))
          .withMessageContainingAll("ssyncd." + path, "contains a NUL character");
    }
  }

  /** No locale can encode half a surrogate pair. */
  @ParameterizedTest
  @ValueSource(strings = {"hooks.any", "http.config-pattern", "recent.conntrack", "data-dir"})
  void pathThatCannotBeEncodedIsAnError(String path) {
    String text = EVERY_SECTION + "ssyncd." + path + " = \"/%s/\\ud800\"";

    assertThatExceptionOfType(SettingsException.class)
        .isThrownBy(() -> SettingsFile.parse(text, "test"))
        .withMessageContaining("is not a valid path");
  }

  private static List<String> paths() {
    return SettingCatalog.all().stream().map(SettingGroup.Entry::path).toList();
  }

  @Test
  void documentedTypeAndDefaultMatchTheParser() {
    assertThat(setting("node").describeTypeAndDefault()).isEqualTo("Text; required.");
    assertThat(setting("cluster.election-timeout").describeTypeAndDefault())
        .isEqualTo("Duration, 100 ms to 1 min; default 500 ms.");
    assertThat(setting("http.materialise").describeTypeAndDefault())
        .isEqualTo("One of continuous, on-promotion; default continuous.");
    assertThat(setting("cluster.min-free").describeTypeAndDefault())
        .isEqualTo("Size, 1 MiB to 1048576 MiB; default 160 MiB.");
    assertThat(setting("http.max-sessions").describeTypeAndDefault())
        .isEqualTo("Number, 1 to 50000000; default 2000000.");
    assertThat(setting("recent.enabled").describeTypeAndDefault())
        .isEqualTo("True or false; default false.");
    assertThat(setting("haproxy.tables").describeTypeAndDefault()).isEqualTo("List; default *.");
    assertThat(setting("control.socket").describeTypeAndDefault())
        .isEqualTo("Path; default /run/ssyncd/ssyncd.sock.");
    assertThat(setting("cluster.members.NAME.address").required()).isTrue();
  }

  private static Setting<?> setting(String path) {
    return SettingCatalog.all().get(paths().indexOf(path)).setting();
  }

  @Test
  void referenceShowsNoDefaultWhenKeyHasNone() {
    assertThat(setting("recent.policies.GLOB.seconds").defaultValue()).isEmpty();
    assertThat(setting("http.farms.FARM.poundctl.program").defaultValue()).isEmpty();
    assertThat(setting("nft.from-recent.MAP.seconds").required()).isTrue();
    assertThat(setting("legacy.listen").required()).isFalse();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          data-dir                   | NONE
          control.socket             | NONE
          control.mode               | CONTROL_SOCKET
          hooks.any                  | HOOKS
          metrics.listen             | METRICS
          nft.enabled                | REPLICATION
          http.farms."my shop"       | REPLICATION
          cluster.members.lb1        | REPLICATION
          cluster.name               | NONE
          promotion.vip              | NONE
          promotion.probes.web.vip   | REPLICATION
          files.sets."a.b".only      | FILE_SET
          files.sets.only            | NONE
          files.sets.a.path          | NONE
          directories.sets.a.exclude | NONE
          """)
  void findsTheReloadRuleOfAKey(String key, Reload rule) {
    assertThat(SettingCatalog.reloadRule(key)).isEqualTo(rule);
  }

  /** A plug-in's reader declares nothing. */
  @Test
  void reloadsUndeclaredKeysOnlyInTheSectionOfARecordKind() {
    assertThat(SettingCatalog.reloadRule("nft.directory")).isEqualTo(Reload.REPLICATION);
    assertThat(SettingCatalog.reloadRule("cluster.directory")).isEqualTo(Reload.NONE);
  }
}
