package io.ssyncd.daemon.settings;

import io.ssyncd.node.NodeConfig.Limits;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningCatalogue;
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
 * The settings that the sections of all record kinds have in common.
 *
 * @param feeds the farms or tables that are replicated without a {@code start} command
 * @param most the maximum number of replicated records of this kind
 * @param continuous whether standby sync is enabled by default
 * @param exceptions per-farm overrides of whether standby sync is enabled
 * @param pause the minimum interval between two standby sync writes
 */
record KindSection(
    List<Feed> feeds, int most, boolean continuous, Map<Feed, Boolean> exceptions, Duration pause) {
  private static final int MOST = 50_000_000;
  private static final Duration LONGEST_PAUSE = Duration.ofHours(1);

  static KindSection read(Kind kind, Section section) {
    return kind.isProxy() ? ofProxy(kind, section) : ofTables(kind, section);
  }

  /**
   * Returns a warning if an xt_recent or nftables section exists but omits the key {@code enabled}.
   * An explicit {@code false} is deliberate and causes no warning.
   */
  static Optional<Warning> notEnabled(Kind kind, Section section) {
    if (kind.isProxy() || !section.present() || section.has("enabled")) {
      return Optional.empty();
    }
    return Optional.of(
        WarningCatalogue.SECTION_NOT_ENABLED.with(
            "The section %1$s lacks enabled = true, so this member does not replicate %1$s records automatically. Set %1$s.enabled = true to replicate them, or false to silence this warning."
                .formatted(kind.word())));
  }

  private static KindSection ofProxy(Kind kind, Section section) {
    List<Feed> feeds = new ArrayList<>();
    Map<Feed, Boolean> exceptions = new TreeMap<>();
    Section farms = section.section("farms");
    for (String name : farms.names()) {
      try {
        Feed feed = Feed.of(new Scope(kind, name));
        feeds.add(feed);
        Section farm = farms.section(name);
        if (farm.has("materialise")) {
          exceptions.put(feed, MaterialiseWord.read(farm) == MaterialiseWord.CONTINUOUS);
        }
      } catch (IllegalArgumentException e) {
        farms.wrong(name, "is not a valid farm name: " + e.getMessage());
      }
    }
    return new KindSection(
        feeds,
        section.integer("max-sessions", 2_000_000, 1, MOST),
        MaterialiseWord.read(section) == MaterialiseWord.CONTINUOUS,
        exceptions,
        pause(section));
  }

  private static KindSection ofTables(Kind kind, Section section) {
    return new KindSection(
        section.bool("enabled", /* fallback= */ false)
            ? List.of(new Feed(kind, Feed.ALL_TABLES))
            : List.of(),
        section.integer("max-entries", Limits.MAX_RECORDS, 1, MOST),
        MaterialiseWord.read(section) == MaterialiseWord.CONTINUOUS,
        Map.of(),
        pause(section));
  }

  private static Duration pause(Section section) {
    return section.duration(
        "materialise-interval", Duration.ofSeconds(1), Duration.ofMillis(50), LONGEST_PAUSE);
  }
}
