package io.ssyncd.sink.nft;

import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.KernelWarning;
import io.ssyncd.source.KindSettings;
import io.ssyncd.source.nft.MapGlobs;
import io.ssyncd.source.nft.NftConfig;
import io.ssyncd.source.nft.NftConfig.RecentTables;
import java.time.Duration;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * Parses the {@code nft} section of the configuration, which selects the nftables maps to
 * replicate.
 */
public final class NftSection {
  static final String NO_MAPS =
      "nft.maps must list the maps that hold sticky sessions, for example maps = [\"inet shop"
          + " clients*\"]; there is no default, because ssyncd cannot tell maps of sessions from"
          + " maps of bans or rate limits";

  private static final String FAMILIES = "ip, ip6, inet, arp, bridge or netdev";

  /** Matches an nftables identifier, which may contain glob wildcards. */
  private static final String NAME = "[\\w./\\\\*?-]+";

  private static final Pattern GLOB =
      Pattern.compile("(ip|ip6|inet|arp|bridge|netdev|\\w*[*?][\\w*?]*) " + NAME + " " + NAME);

  /**
   * Validates a glob of xt_recent table names. The glob must contain {@code 0x*} and no other
   * wildcard. The {@code *} stands for a backend's firewall mark in hexadecimal.
   */
  private static final Pattern RECENT = Pattern.compile("[^*?]*0x\\*[^*?]*");

  private NftSection() {}

  private enum ConntrackMode {
    AUTO,
    OFF
  }

  /**
   * Parses the {@code nft} section, and returns a factory for the reader and writer of the
   * configured nftables maps.
   */
  public static NftEndpoints read(KindSettings nft) {
    List<String> globs = nft.strings("maps", List.of());
    if (globs.isEmpty() && nft.bool("enabled", false)) {
      nft.wrong("maps", "is missing: " + NO_MAPS);
    }
    globs.forEach(glob -> validateName(nft, "maps", glob, "a map"));
    MapGlobs maps = new MapGlobs(globs);
    return new NftEndpoints(
        new NftConfig(
            maps,
            nft.duration(
                "interval", Duration.ofSeconds(1), Duration.ofMillis(10), Duration.ofMinutes(1)),
            nft.integer("refresh-percent", 10, 1, 50),
            nft.word("conntrack", ConntrackMode.AUTO, ConntrackMode.class) == ConntrackMode.AUTO,
            readBackendSets(nft.section("backends")),
            readMigrationSettings(nft.section("from-recent"), maps)),
        warningsForDuplicateGlobs(globs));
  }

  private static List<Warning> warningsForDuplicateGlobs(List<String> globs) {
    return globs.stream()
        .filter(glob -> Collections.frequency(globs, glob) > 1)
        .distinct()
        .map(
            glob ->
                KernelWarning.NFT_MAPS_TWICE.createWarning(
                    "nft.maps lists \""
                        + glob
                        + "\" twice. Check whether one of the two should name another map."))
        .toList();
  }

  /**
   * Reports a configuration error unless the name or glob has the form {@code FAMILY TABLE NAME}.
   */
  private static void validateName(
      KindSettings section, String key, String name, String expectedObjectType) {
    if (!GLOB.matcher(name).matches()) {
      section.wrong(
          key,
          "must name "
              + expectedObjectType
              + " as FAMILY TABLE NAME, for example \"inet shop clients\", where FAMILY is "
              + FAMILIES
              + "; \""
              + name
              + "\" does not have that form");
    }
  }

  private static Map<String, String> readBackendSets(KindSettings backends) {
    Map<String, String> sets = new LinkedHashMap<>();
    for (String glob : backends.names()) {
      String set = backends.string(glob, "");
      validateName(backends, glob, glob, "maps");
      validateName(backends, glob, set, "the backend set");
      if (isGlob(set)) {
        backends.wrong(glob, "must name one set, not a glob: \"" + set + "\"");
      }
      sets.put(glob, set);
    }
    return sets;
  }

  private static Map<String, RecentTables> readMigrationSettings(
      KindSettings fromRecentSection, MapGlobs maps) {
    Map<String, RecentTables> all = new LinkedHashMap<>();
    for (String map : fromRecentSection.names()) {
      validateName(fromRecentSection, map, map, "a map");
      if (isGlob(map)) {
        fromRecentSection.wrong(map, "must name one map, not a glob");
      } else if (!maps.match(map)) {
        fromRecentSection.wrong(
            map, "names a map that is not in nft.maps; add the map to nft.maps");
      }
      KindSettings mapSection = fromRecentSection.section(map);
      String tables = mapSection.required("tables");
      if (!RECENT.matcher(tables).matches()) {
        mapSection.wrong(
            "tables",
            "must contain 0x* and no other * (the * matches a backend's firewall mark in hex), as"
                + " in \"_shop_0x*_sessions\"; \""
                + tables
                + "\" does not");
        tables = "0x*";
      }
      if (!mapSection.has("seconds")) {
        mapSection.wrong(
            "seconds",
            "is missing; set it to the --seconds value of the iptables rules that use these"
                + " tables");
      }
      all.put(
          map, new RecentTables(tables, mapSection.integer("seconds", 60, 1, Integer.MAX_VALUE)));
    }
    return all;
  }

  private static boolean isGlob(String name) {
    return name.indexOf('*') >= 0 || name.indexOf('?') >= 0;
  }
}
