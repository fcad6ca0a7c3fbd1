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
 * What the sections of all kinds say.
 *
 * @param feeds what is collected without an operator's {@code start}
 * @param most how many records the cluster holds
 * @param continuous whether sinks are kept current while another node leads
 * @param exceptions feeds that are otherwise, and whether they are
 * @param pause the shortest time between two writes for that
 */
record KindSection(
    List<Feed> feeds, int most, boolean continuous, Map<Feed, Boolean> exceptions, Duration pause) {
  private static final int MOST = 50_000_000;
  private static final Duration LONGEST_PAUSE = Duration.ofHours(1);

  static KindSection read(Kind kind, Section section) {
    return kind.isProxy() ? ofProxy(kind, section) : ofTables(kind, section);
  }

  /** Warns about a section that lacks {@code enabled}. An explicit {@code false} is deliberate. */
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
