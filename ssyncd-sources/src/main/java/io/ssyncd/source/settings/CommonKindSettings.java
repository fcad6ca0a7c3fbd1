package io.ssyncd.source.settings;

import io.ssyncd.node.NodeConfig.Limits;
import io.ssyncd.session.Kind;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** The settings that the daemon reads on behalf of the record kinds, including plug-ins. */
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

  /** Returns a group that starts with {@link #ENABLED}. The subject names what is replicated. */
  public static SettingGroup startGroup(Kind kind, String subject) {
    SettingGroup group = new SettingGroup(kind.word(), Reload.REPLICATION);
    group.add(ENABLED, "Chooses whether to replicate " + subject + ".");
    return group;
  }

  /** Adds the other common settings. The strings are nouns for their descriptions. */
  public static void endGroup(
      SettingGroup group, Kind kind, String store, String records, String target) {
    String excess =
        kind == Kind.HAPROXY
            ? "At the limit, the largest table drops its least recently used entries. A heap of"
                + " less than 560 MiB lowers the default."
            : "Further " + records + " are not replicated.";
    group.add(
        MAX_ENTRIES,
        "Sets the maximum number of %s %s in the cluster. %s".formatted(store, records, excess));
    if (kind != Kind.HAPROXY) {
      group.add(
          STANDBY_SYNC,
          "Chooses when a follower writes replicated %s to its %s:".formatted(records, target)
              + " as they arrive (continuous), or after the member is elected leader"
              + " (on-promotion).");
    }
    String pause =
        kind.isWrittenOnCommit()
            ? "%s that it writes to its %s.".formatted(records, target)
                + " With 0, the follower writes each entry as soon as it is committed."
            : ("replicated records that it writes to its kernel. If this is 1 s or less, ssyncd"
                    + " shortens the pause when many %s are waiting to be written.")
                .formatted(records);
    group.add(
        standbySyncInterval(kind),
        "Sets how long a follower pauses between two batches of " + pause);
  }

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
