package io.ssyncd.sink.nft;

import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.KernelWarning;
import io.ssyncd.session.Kind;
import io.ssyncd.source.KindSettings;
import io.ssyncd.source.nft.MapGlobs;
import io.ssyncd.source.nft.NftConfig;
import io.ssyncd.source.nft.NftConfig.RecentTables;
import io.ssyncd.source.settings.CommonKindSettings;
import io.ssyncd.source.settings.Setting;
import io.ssyncd.source.settings.SettingGroup;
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

  public static final SettingGroup SETTINGS =
      CommonKindSettings.startGroup(Kind.NFT, "the elements of nftables maps");

  private static final Setting<List<String>> MAPS =
      SETTINGS.add(
          Setting.list("maps"),
          "Lists glob patterns for the maps and sets to replicate, each written as FAMILY TABLE"
              + " MAP, such as \"inet shop clients*\". Required if nft.enabled is true, because"
              + " ssyncd cannot tell which maps hold sticky sessions and which hold ban lists or"
              + " rate limits.");
  private static final Setting<Duration> INTERVAL =
      SETTINGS.add(
          Setting.duration(
              "interval", Duration.ofSeconds(1), Duration.ofMillis(10), Duration.ofMinutes(1)),
          "Sets the minimum time between two scans of the nftables maps.");
  private static final Setting<Integer> REFRESH_PERCENT =
      SETTINGS.add(
          Setting.integer("refresh-percent", 10, 1, 50),
          "Sets how far a map element's expiry time must advance, as a percentage of the element's"
              + " timeout, before ssyncd replicates the new time. This reduces replication traffic"
              + " for busy clients.");
  private static final Setting<ConntrackMode> CONNTRACK =
      SETTINGS.add(
          Setting.word("conntrack", ConntrackMode.AUTO),
          "Chooses how ssyncd detects new clients between two scans of the nftables maps. With the"
              + " value auto, ssyncd subscribes to the kernel's conntrack events. With the value"
              + " off, ssyncd finds new clients only when it scans the maps.");
  private static final Setting<String> BACKEND_SET =
      SETTINGS.add(
          Setting.text("backends.MAPS", ""),
          "Names an nftables set of valid backends, written as FAMILY TABLE SET. The set applies to"
              + " the maps that match the glob MAPS. ssyncd does not write a replicated element to"
              + " those maps if its backend is missing from the set. A standby is not ready while"
              + " such a backend is in the leader's set.");
  private static final Setting<String> RECENT_TABLES =
      SETTINGS.add(
          Setting.requiredText("from-recent.MAP.tables"),
          "Sets a pattern for the names of a farm's xt_recent tables, for use when the farm"
              + " migrates from iptables to nftables. ssyncd copies the client addresses from those"
              + " tables into the nftables map MAP. The keys of that map must be client addresses,"
              + " and its values must be the backends' firewall marks. In a pattern such as"
              + " \"_shop_0x*_sessions\", * matches the part of the table name that gives the"
              + " backend's firewall mark.");
  private static final Setting<Integer> RECENT_SECONDS =
      SETTINGS.add(
          Setting.required("from-recent.MAP.seconds", "number of seconds", NftSection::readSeconds),
          "Sets the lifetime of entries in the xt_recent tables named in"
              + " nft.from-recent.MAP.tables. Use the --seconds value of the iptables rules for"
              + " those tables.");

  static {
    CommonKindSettings.endGroup(SETTINGS, Kind.NFT, "nftables", "elements", "nftables maps");
  }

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
    List<String> globs = MAPS.read(nft);
    if (globs.isEmpty() && CommonKindSettings.ENABLED.read(nft)) {
      MAPS.reject(nft, "is missing: " + NO_MAPS);
    }
    globs.forEach(glob -> validateName(nft, MAPS.key(), glob, "a map"));
    MapGlobs maps = new MapGlobs(globs);
    return new NftEndpoints(
        new NftConfig(
            maps,
            INTERVAL.read(nft),
            REFRESH_PERCENT.read(nft),
            CONNTRACK.read(nft) == ConntrackMode.AUTO,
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
      String set = BACKEND_SET.read(backends, glob);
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
      String tables = RECENT_TABLES.read(mapSection);
      if (!RECENT.matcher(tables).matches()) {
        RECENT_TABLES.reject(
            mapSection,
            "must contain 0x* and no other * (the * matches a backend's firewall mark in hex), as"
                + " in \"_shop_0x*_sessions\"; \""
                + tables
                + "\" does not");
        tables = "0x*";
      }
      all.put(map, new RecentTables(tables, RECENT_SECONDS.read(mapSection)));
    }
    return all;
  }

  private static int readSeconds(KindSettings section, String key) {
    if (!section.has(key)) {
      section.wrong(
          key,
          "is missing; set it to the --seconds value of the iptables rules that use these tables");
    }
    return section.integer(key, 60, 1, Integer.MAX_VALUE);
  }

  private static boolean isGlob(String name) {
    return name.indexOf('*') >= 0 || name.indexOf('?') >= 0;
  }
}
