package io.ssyncd.daemon.settings;

import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Records the keys that a release knows and the values that it reads from the baseline's
 * configuration files. {@code scripts/record-baseline} runs it with the release's jars.
 */
public final class SettingsRecorder {
  private SettingsRecorder() {}

  /** Takes the baseline directory and an empty scratch directory. */
  public static void main(String[] args) throws Exception {
    Path baseline = Path.of(args[0]);
    Files.write(
        baseline.resolve("keys.txt"),
        SettingsReference.all().stream().map(Setting::path).sorted().toList());
    ReleasedConfigs configs = new ReleasedConfigs(Path.of(args[1]));
    for (Path config : ReleasedConfigs.in(baseline)) {
      Files.write(ReleasedConfigs.valuesFile(config), configs.values(config));
    }
  }
}
