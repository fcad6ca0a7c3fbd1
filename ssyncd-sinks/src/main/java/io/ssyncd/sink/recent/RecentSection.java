package io.ssyncd.sink.recent;

import io.ssyncd.source.KindSettings;
import io.ssyncd.source.recent.Conntrack;
import io.ssyncd.source.recent.RecentConfig;
import io.ssyncd.source.recent.TablePolicy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Parses the {@code recent} section of the configuration, which selects the xt_recent tables to
 * replicate.
 */
public final class RecentSection {
  private RecentSection() {}

  /**
   * Parses the {@code recent} section, and returns a factory for the reader and writer of the
   * configured xt_recent tables.
   */
  public static RecentEndpoints read(KindSettings recent) {
    RecentConfig fallback = RecentConfig.defaults();
    RecentConfig tables =
        fallback
            .withProcDir(recent.path("proc-dir", fallback.procDir().toString()))
            .withInterval(
                recent.duration(
                    "interval", fallback.interval(), Duration.ofMillis(10), Duration.ofMinutes(1)));
    try {
      tables = tables.withTables(recent.strings("tables", fallback.tables()));
    } catch (IllegalArgumentException e) {
      recent.wrong("tables", "must be a list of glob patterns: " + e.getMessage());
    }
    Optional<String> scratch = recent.string("scratch-table");
    if (scratch.isPresent()) {
      tables = tables.withScratchTable(scratch.get());
    }
    tables = tables.withPolicies(readXtRecentTablePolicies(recent.section("policies")));
    tables = tables.withConntrack(readConntrackSetting(recent));
    return new RecentEndpoints(tables);
  }

  private static Conntrack readConntrackSetting(KindSettings recent) {
    String word = recent.string("conntrack", "auto");
    switch (word) {
      case "auto":
        return Conntrack.AUTO;
      case "off":
        return Conntrack.OFF;
      default:
        Path tool = recent.path("conntrack", word);
        if (!tool.isAbsolute()) {
          recent.wrong(
              "conntrack",
              "must be auto, off, or the absolute path of the conntrack program, not " + word);
        }
        return Conntrack.by(tool);
    }
  }

  private static List<TablePolicy> readXtRecentTablePolicies(KindSettings policySettings) {
    List<TablePolicy> policies = new ArrayList<>();
    for (String glob : policySettings.names()) {
      KindSettings policy = policySettings.section(glob);
      Optional<Duration> seconds =
          policy.has("seconds")
              ? Optional.of(Duration.ofSeconds(policy.integer("seconds", 60, 1, Integer.MAX_VALUE)))
              : Optional.empty();
      TablePolicy.Hits hits =
          policy.word("hits", TablePolicy.Hits.PRESENCE, TablePolicy.Hits.class);
      try {
        policies.add(new TablePolicy(glob, seconds, hits));
      } catch (IllegalArgumentException e) {
        policySettings.wrong(glob, "is not a valid policy: " + e.getMessage());
      }
    }
    return policies;
  }
}
