package io.ssyncd.source.settings;

import io.ssyncd.node.NodeConfig.Limits;
import io.ssyncd.session.Kind;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * The settings that the daemon reads on behalf of the record kinds, including plug-ins. Each
 * built-in kind adds them to its group, with a description in its own terms.
 */
public final class CommonKindSettings {
  private static final int MAX_RECORDS_LIMIT = 50_000_000;

  public static final Setting<Boolean> ENABLED = Setting.bool("enabled", false);
  public static final Setting<Integer> MAX_ENTRIES =
      Setting.integer("max-entries", Limits.MAX_RECORDS, 1, MAX_RECORDS_LIMIT);
  public static final Setting<Integer> MAX_SESSIONS =
      Setting.integer("max-sessions", 2_000_000, 1, MAX_RECORDS_LIMIT);
  public static final Setting<Boolean> STANDBY_SYNC = standbySync("materialise");
  public static final Setting<Optional<Boolean>> FARM_STANDBY_SYNC =
      standbySync("farms.FARM.materialise").optional().withDefaultText("from http.materialise");

  private CommonKindSettings() {}

  public static Setting<Duration> standbySyncInterval(Kind kind) {
    return Setting.duration(
        "materialise-interval",
        kind.isWrittenOnCommit() ? Duration.ZERO : Duration.ofSeconds(1),
        kind.isWrittenOnCommit() ? Duration.ZERO : Duration.ofMillis(50),
        Duration.ofHours(1));
  }

  private static Setting<Boolean> standbySync(String name) {
    return Setting.choice(name, "continuous", List.of("on-promotion", "continuous"))
        .withType("one of continuous, on-promotion")
        .map((section, key, word) -> word.equals("continuous"));
  }
}
