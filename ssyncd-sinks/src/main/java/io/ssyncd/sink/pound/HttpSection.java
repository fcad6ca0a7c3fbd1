package io.ssyncd.sink.pound;

import io.ssyncd.source.KindSettings;
import io.ssyncd.source.pound.Adopt;
import io.ssyncd.source.pound.PoundLinkConfig;
import io.ssyncd.source.pound.PoundctlTool;
import io.ssyncd.source.pound.Thinning;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Function;

/**
 * Parses the {@code http} section of the configuration, which describes this host's Pound farms.
 */
public final class HttpSection {
  private HttpSection() {}

  /**
   * Parses the {@code http} section, and returns a factory for the reader and writer of each farm's
   * Pound sessions.
   *
   * @param maxSessions the maximum number of replicated sessions
   * @param data the daemon's data directory
   */
  public static PoundEndpoints read(KindSettings http, int maxSessions, Path data) {
    Path socketDir = http.path("socket-dir", "/tmp");
    String pattern = http.string("config-pattern", "/etc/pound/%s.cfg");
    if (!pattern.contains("%s") || pattern.replace("%s", "").contains("%")) {
      http.wrong(
          "config-pattern",
          "must be a path with %s in place of the farm's name and no other %, not " + pattern);
    }
    Map<String, Path> configurations = new TreeMap<>();
    Map<String, PoundctlTool> tools = new TreeMap<>();
    KindSettings farms = http.section("farms");
    for (String farm : farms.names()) {
      KindSettings section = farms.section(farm);
      if (section.has("config")) {
        configurations.put(farm, section.path("config", ""));
      }
      KindSettings tool = section.section("poundctl");
      if (tool.present()) {
        tools.put(farm, readPoundctlSettings(tool));
      }
    }
    return new PoundEndpoints(
        readPoundConnectionSettings(http, socketDir, maxSessions),
        configurations,
        pattern,
        tools,
        Optional.of(data.resolve("pound")));
  }

  private static Function<String, PoundLinkConfig> readPoundConnectionSettings(
      KindSettings http, Path socketDir, int maxSessions) {
    Optional<String> user = http.string("user");
    Duration hold =
        http.duration("delete-hold", Duration.ofSeconds(60), Duration.ZERO, Duration.ofHours(1));
    Duration quiet =
        http.duration(
            "dump-quiet", Duration.ofMillis(500), Duration.ofMillis(50), Duration.ofMinutes(1));
    Thinning thinning = readTimestampUpdateRateLimit(http.section("thinning"));
    Adopt adopt = http.word("adopt", Adopt.NEWER, Adopt.class);
    return farm ->
        PoundLinkConfig.of(farm)
            .withSocketDirectory(socketDir)
            .withUser(user)
            .withMaxSessions(maxSessions)
            .withDeleteHold(hold)
            .withDumpQuiet(quiet)
            .withThinning(thinning)
            .withAdopt(adopt);
  }

  private static PoundctlTool readPoundctlSettings(KindSettings poundctl) {
    return new PoundctlTool(
        readAbsolutePath(poundctl, "program"),
        readAbsolutePath(poundctl, "socket"),
        poundctl.duration(
            "timeout",
            PoundctlTool.DEFAULT_TIMEOUT,
            Duration.ofMillis(100),
            Duration.ofMinutes(5)));
  }

  /**
   * Reads a required path. It must be absolute, so that it does not depend on the daemon's working
   * directory.
   */
  private static Path readAbsolutePath(KindSettings poundctl, String key) {
    String text = poundctl.required(key);
    Path path = poundctl.path(key, "/");
    if (!text.isEmpty() && !path.isAbsolute()) {
      poundctl.wrong(key, "must be an absolute path, not " + text);
    }
    return path;
  }

  private static Thinning readTimestampUpdateRateLimit(KindSettings section) {
    Thinning fallback = Thinning.DEFAULT;
    Duration least =
        section.duration("least", fallback.least(), Duration.ofSeconds(1), Duration.ofHours(1));
    int fraction = section.integer("fraction", fallback.fraction(), 2, 1_000);
    return new Thinning(least, fraction, fallback.unknownTtl());
  }
}
