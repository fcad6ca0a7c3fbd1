package io.ssyncd.daemon.settings.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.testkit.release.UpgradeSteps;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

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

  @Test
  void onlyTheUpgradeStepsExcuseARemoval(@TempDir Path etc) throws Exception {
    String changelog =
        """
        ## 2.0.0
        ### Upgrade steps
        Keep `node`. Delete `cluster.members.NAME.gone` and `cluster.durability = none`.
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
            durability = none
          }
        }
        """;
    Path file = Files.writeString(etc.resolve("old.conf"), text);
    assertThat(configs.values(file)).contains("node = lb1", "cluster.durability = fsync");
    assertThat(configs.isExcused("cluster.members.lb1.gone = 1")).isTrue();
    assertThat(configs.isExcused("node = lb2")).isFalse();

    Files.writeString(file, text + "ssyncd.cluster.lost = 1");
    assertThatThrownBy(() -> configs.read(file)).hasMessageContaining("cluster.lost");
  }
}
