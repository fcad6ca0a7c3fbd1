package io.ssyncd.daemon.settings;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/**
 * Checks that every configuration key is documented correctly, because the man page is generated
 * from these descriptions.
 */
class SettingsDocumentationTest {
  @Test
  void everySettingHasADescription() {
    assertThat(SettingDescriptions.descriptionsByConfigKey().keySet())
        .as("keys of SettingDescriptions, and keys that the daemon asks a file for")
        .containsExactlyInAnyOrderElementsOf(SettingsDocumentation.keysReadByParser().keySet());
    assertThat(SettingDescriptions.descriptionsByConfigKey().values())
        .allSatisfy(text -> assertThat(text).hasSizeGreaterThan(10).matches(".*[.,]"));
  }

  @Test
  void documentedTypeAndDefaultMatchTheParser() {
    assertThat(setting("node").describeTypeAndDefault()).isEqualTo("Text; required.");
    assertThat(setting("cluster.election-timeout").describeTypeAndDefault())
        .isEqualTo("Duration, 100 ms to 1 min; default 500 ms.");
    assertThat(setting("cluster.durability").describeTypeAndDefault())
        .isEqualTo("One of fsync, os; default fsync.");
    assertThat(setting("cluster.min-free").describeTypeAndDefault())
        .isEqualTo("Size, 1 MiB to 1048576 MiB; default 160 MiB.");
    assertThat(setting("http.max-sessions").describeTypeAndDefault())
        .isEqualTo("Number, 1 to 50000000; default 2000000.");
    assertThat(setting("recent.enabled").describeTypeAndDefault())
        .isEqualTo("True or false; default false.");
    assertThat(setting("promotion.write").describeTypeAndDefault())
        .isEqualTo("List; default http, recent, nft, haproxy.");
    assertThat(setting("control.socket").describeTypeAndDefault())
        .isEqualTo("Path; default /run/ssyncd/ssyncd.sock.");
    assertThat(setting("cluster.members.NAME.address").required()).isTrue();
  }

  private static Setting setting(String path) {
    Optional<Setting> found =
        SettingsDocumentation.all().stream().filter(s -> s.path().equals(path)).findFirst();
    return found.orElseThrow(() -> new AssertionError("no key " + path + ": " + keys()));
  }

  private static Map<String, ConfigKeyRecorder.KeySpec> keys() {
    return SettingsDocumentation.keysReadByParser();
  }

  @Test
  void referenceShowsNoDefaultWhenKeyHasNone() {
    assertThat(setting("recent.policies.GLOB.seconds").defaultValue()).isEmpty();
    assertThat(setting("http.farms.FARM.poundctl.program").defaultValue()).isEmpty();
    assertThat(setting("nft.from-recent.MAP.seconds").required()).isTrue();
    assertThat(setting("legacy.listen").required()).isFalse();
  }

  @Test
  void documentedDefaultsMatchActualDefaults() throws SettingsException {
    String minimal = "ssyncd { node = a, cluster.members.a.address = \"127.0.0.1:1\", data {} }";
    Map<String, String> used = SettingsFile.parse(minimal, "test").values();
    assertThat(keys().keySet())
        .containsAll(SettingsDocumentationOverrides.overridesByConfigKey().keySet());
    assertThat(
            SettingsDocumentationOverrides.overridesByConfigKey().keySet().stream()
                .filter(used::containsKey)
                .filter(key -> !key.startsWith("promotion.")))
        .contains("control.mode", "data.limit", "metrics.listen", "nft.materialise")
        .allSatisfy(
            key -> assertThat(setting(key).defaultValue()).as(key).isEqualTo(used.get(key)));
  }

  @Test
  void documentsWhichSettingsAreReloadable() {
    assertThat(setting("files.sets.NAME.only").isReloadable()).isTrue();
    assertThat(setting("nft.enabled").isReloadable()).isTrue();
    assertThat(setting("files.sets.NAME.path").isReloadable()).isFalse();
    assertThat(setting("control.socket").isReloadable()).isFalse();
  }
}
