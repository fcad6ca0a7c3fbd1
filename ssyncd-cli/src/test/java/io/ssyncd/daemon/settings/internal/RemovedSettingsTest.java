package io.ssyncd.daemon.settings.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.testkit.release.UpgradeSteps;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A setting or a value may be removed exactly if the changelog's upgrade steps name it. */
class RemovedSettingsTest {
  @Test
  void everySettingOf130ExistsOrHasAnUpgradeStep() throws Exception {
    Set<String> known = new HashSet<>(UpgradeSteps.read().names());
    SettingCatalog.all().forEach(entry -> known.add(entry.path()));

    assertThat(Files.readAllLines(Path.of("src/test/resources/released/1.3.0/keys.txt")))
        .isNotEmpty()
        .filteredOn(key -> !known.contains(key))
        .as("removed settings that the upgrade steps do not name")
        .isEmpty();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "http.adopt = newer",
        "cluster.durability = FSYNC",
        "haproxy.materialise = continuous",
        "promotion.write = [recent, http]",
        "promotion.write = [http, recent, nft, haproxy]"
      })
  void ignoresARemovedKeyThatChangesNothing(String line) throws Exception {
    assertThat(parseWith(line).values()).isEqualTo(parseWith("node = lb1").values());
  }

  @ParameterizedTest
  @CsvSource({
    "http.adopt, never, sessions that its Pound already has",
    "cluster.durability, os, syncs its log",
    "haproxy.materialise, on-promotion, as they arrive",
    "promotion.write, [http], its recent records",
    "promotion.write, [], its http records"
  })
  void namesTheStepForARemovedKeyThatHadAnEffect(String key, String value, String effect) {
    assertThatThrownBy(() -> parseWith(key + " = " + value))
        .hasMessageContainingAll(":6: ssyncd." + key + " was removed", effect, "Delete this key");
  }

  private static Settings parseWith(String line) throws SettingsException {
    String text =
        """
        ssyncd {
          node = lb1
          cluster { tls.enabled = false, members.lb1.address = "127.0.0.1:7777" }
          http.farms.shop {}
          recent.enabled = true
          %s
        }
        """;
    return SettingsFile.parse(text.formatted(line), "test");
  }

  @Test
  void onlyTheUpgradeStepsExcuseARemoval(@TempDir Path etc) throws Exception {
    String changelog =
        """
        ## 2.0.0
        ### Upgrade steps
        Keep `node`. Delete `cluster.members.NAME.gone` and `cluster.timers = none`.
        ### Changed
        `cluster.lost` is gone.
        """;
    ReleasedConfigs configs = new ReleasedConfigs(etc, UpgradeSteps.parse(changelog));
    String text =
        """
        ssyncd {
          node = lb1
          cluster {
            tls.enabled = false
            members.lb1 { address = "127.0.0.1:7777", gone = 1 }
            timers = none
          }
        }
        """;
    Path file = Files.writeString(etc.resolve("old.conf"), text);
    assertThat(configs.values(file)).contains("node = lb1", "cluster.timers = standard");
    assertThat(configs.isExcused("cluster.members.lb1.gone = 1")).isTrue();
    assertThat(configs.isExcused("node = lb2")).isFalse();

    Files.writeString(file, text + "ssyncd.cluster.lost = 1");
    assertThatThrownBy(() -> configs.read(file)).hasMessageContaining("cluster.lost");
  }
}
