package io.ssyncd.daemon.settings;

import io.ssyncd.node.NodeConfig.Limits;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.HostWarning;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The settings that the configuration sections {@code http}, {@code recent} and {@code nft} have in
 * common.
 *
 * <p>Three of them control standby sync, in which a follower continuously writes replicated records
 * to its Pound or kernel.
 *
 * @param feeds the farms or tables that are replicated automatically, without {@code ssyncdctl
 *     start}
 * @param maxRecords the maximum number of replicated records of this kind
 * @param continuousStandbySync whether standby sync is enabled for farms or tables that have no
 *     override
 * @param standbySyncOverrides whether standby sync is enabled, for each farm that has its own
 *     setting
 * @param standbySyncInterval the minimum interval between two standby sync writes
 */
record RecordKindSection(
    List<Feed> feeds,
    int maxRecords,
    boolean continuousStandbySync,
    Map<Feed, Boolean> standbySyncOverrides,
    Duration standbySyncInterval) {
  private static final int MAX_RECORDS_LIMIT = 50_000_000;
  private static final Duration MAX_STANDBY_SYNC_INTERVAL = Duration.ofHours(1);

  static RecordKindSection read(Kind kind, ConfigSection section) {
    return kind.isProxy()
        ? readPoundSection(kind, section)
        : readKernelRecordsSection(kind, section);
  }

  /**
   * Returns a warning if the section of a record kind other than {@code http} exists but omits the
   * key {@code enabled}. An explicit {@code false} is deliberate and causes no warning.
   */
  static Optional<Warning> warningIfImplicitlyDisabled(Kind kind, ConfigSection section) {
    if (kind.isProxy() || !section.present() || section.has("enabled")) {
      return Optional.empty();
    }
    return Optional.of(
        HostWarning.SECTION_NOT_ENABLED.createWarning(
            "The section %1$s lacks enabled = true, so this member does not replicate %1$s records automatically. Set %1$s.enabled = true to replicate them, or false to silence this warning."
                .formatted(kind.word())));
  }

  private static RecordKindSection readPoundSection(Kind kind, ConfigSection section) {
    List<Feed> feeds = new ArrayList<>();
    Map<Feed, Boolean> standbySyncOverrides = new TreeMap<>();
    ConfigSection farms = section.section("farms");
    for (String name : farms.names()) {
      try {
        Feed feed = Feed.of(new Scope(kind, name));
        feeds.add(feed);
        ConfigSection farm = farms.section(name);
        if (farm.has("materialise")) {
          standbySyncOverrides.put(feed, StandbySyncMode.read(farm) == StandbySyncMode.CONTINUOUS);
        }
      } catch (IllegalArgumentException e) {
        farms.wrong(name, "is not a valid farm name: " + e.getMessage());
      }
    }
    return new RecordKindSection(
        feeds,
        section.integer("max-sessions", 2_000_000, 1, MAX_RECORDS_LIMIT),
        StandbySyncMode.read(section) == StandbySyncMode.CONTINUOUS,
        standbySyncOverrides,
        readStandbySyncInterval(kind, section));
  }

  private static RecordKindSection readKernelRecordsSection(Kind kind, ConfigSection section) {
    return new RecordKindSection(
        section.bool("enabled", /* fallback= */ false)
            ? List.of(new Feed(kind, Feed.ALL_TABLES))
            : List.of(),
        section.integer("max-entries", Limits.MAX_RECORDS, 1, MAX_RECORDS_LIMIT),
        StandbySyncMode.read(section) == StandbySyncMode.CONTINUOUS,
        Map.of(),
        readStandbySyncInterval(kind, section));
  }

  private static Duration readStandbySyncInterval(Kind kind, ConfigSection section) {
    boolean writtenOnCommit = kind.isWrittenOnCommit();
    return section.duration(
        "materialise-interval",
        writtenOnCommit ? Duration.ZERO : Duration.ofSeconds(1),
        writtenOnCommit ? Duration.ZERO : Duration.ofMillis(50),
        MAX_STANDBY_SYNC_INTERVAL);
  }
}
