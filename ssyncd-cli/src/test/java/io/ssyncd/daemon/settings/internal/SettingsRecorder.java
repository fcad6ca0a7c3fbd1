package io.ssyncd.daemon.settings.internal;

import io.ssyncd.source.settings.SettingGroup;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Records the keys that a release supports and the values that it reads from sample configuration
 * files, for later compatibility tests. {@code scripts/record-baseline} runs this class with the
 * release's jars.
 */
public final class SettingsRecorder {
  private SettingsRecorder() {}

  /**
   * The arguments are the directory with the release's configuration files and an empty scratch
   * directory.
   */
  public static void main(String[] args) throws Exception {
    Path baseline = Path.of(args[0]);
    Files.write(
        baseline.resolve("keys.txt"),
        SettingCatalog.all().stream().map(SettingGroup.Entry::path).sorted().toList());
    ReleasedConfigs configs = new ReleasedConfigs(Path.of(args[1]));
    for (Path config : ReleasedConfigs.listConfigFiles(baseline)) {
      Files.write(ReleasedConfigs.valuesFile(config), configs.values(config));
    }
  }
}
