package io.ssyncd.daemon.settings.internal;

import com.typesafe.config.ConfigUtil;
import io.ssyncd.daemon.settings.RecordKinds;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.haproxy.HaproxySection;
import io.ssyncd.sink.nft.NftSection;
import io.ssyncd.sink.pound.HttpSection;
import io.ssyncd.sink.recent.RecentSection;
import io.ssyncd.source.settings.Reload;
import io.ssyncd.source.settings.SettingGroup;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Lists the declared settings for the configuration reference, the man page and reloads. */
public final class SettingCatalog {
  /** Matches the types whose values cannot be a secret, because they hold no free text. */
  private static final Pattern PUBLIC_TYPES =
      Pattern.compile("(true or false|one of|number|duration|size|percentage)\\b.*");

  /** The other public settings. Each holds names, addresses or paths of the site's components. */
  private static final Set<String> PUBLIC_SETTINGS =
      Set.of(
          """
          node data-dir metrics.listen legacy.listen legacy.allow
          control.socket control.mode control.group control.viewers control.secrets
          control.legacy-socket
          cluster.name cluster.members.NAME.address cluster.listen cluster.allow cluster.key-file
          cluster.tls.certificate cluster.tls.key cluster.tls.ca
          http.socket-dir http.config-pattern http.user http.farms.FARM.config
          http.farms.FARM.poundctl.program http.farms.FARM.poundctl.socket
          recent.tables recent.conntrack recent.proc-dir recent.scratch-table
          nft.maps nft.backends.MAPS nft.from-recent.MAP.tables
          haproxy.peer haproxy.name haproxy.tables haproxy.summed-tables haproxy.mode
          haproxy.admin-socket haproxy.per-host-addresses haproxy.ignore-health
          haproxy.cluster-socket
          promotion.vip promotion.floating-ip promotion.track-file promotion.notify-fifo
          promotion.instances promotion.probe-addresses.NAME promotion.probes.NAME.host
          promotion.probes.NAME.status promotion.probes.NAME.vip
          files.sets.NAME.path files.sets.NAME.members files.sets.NAME.only files.sets.NAME.exclude
          data.limit data.sets.NAME.zfs data.sets.NAME.btrfs data.sets.NAME.copies
          data.sets.NAME.unreplicated
          directories.sets.NAME.path directories.sets.NAME.members
          directories.sets.NAME.receive-only directories.sets.NAME.exclude
          directories.sets.NAME.max-delete-exempt\
          """
              .split("\\s"));

  private SettingCatalog() {}

  /** Returns all settings except those of plug-ins, in the order of the reference. */
  public static List<SettingGroup.Entry> all() {
    return Stream.of(
            SettingsFile.TOP_LEVEL,
            ControlSection.SETTINGS,
            LegacyCompatibilitySection.SETTINGS,
            ClusterSection.SETTINGS,
            TransportSecuritySettings.SETTINGS,
            HttpSection.SETTINGS,
            RecentSection.SETTINGS,
            NftSection.SETTINGS,
            HaproxySection.SETTINGS,
            PromotionSection.SETTINGS,
            ProbesSection.SETTINGS,
            FilesSection.SETTINGS,
            DatasetsSection.SETTINGS,
            DirectoriesSection.SETTINGS,
            SettingsFile.FOLLOWER,
            HooksSection.SETTINGS,
            SettingsFile.METRICS)
        .flatMap(group -> group.entries().stream())
        .toList();
  }

  /**
   * Returns the reload rule for a key of {@link Settings#values}. A named subsection, such as a
   * member, can be added or removed without a restart if all its settings have the same rule. All
   * keys of a plug-in are reloaded.
   */
  public static Reload reloadRule(String key) {
    List<String> path = ConfigUtil.splitPath(key);
    List<Reload> rules =
        all().stream()
            .filter(entry -> isAtOrBelow(entry, path))
            .map(SettingGroup.Entry::reload)
            .distinct()
            .toList();
    if (rules.isEmpty() && RecordKinds.names().contains(path.get(0))) {
      return Reload.REPLICATION;
    }
    return rules.size() == 1 ? rules.get(0) : Reload.NONE;
  }

  /** Returns whether a bug report may contain the setting's value. */
  public static boolean isPublic(SettingGroup.Entry entry) {
    return PUBLIC_SETTINGS.contains(entry.path())
        || PUBLIC_TYPES.matcher(entry.setting().type()).matches();
  }

  /** The same for a key of {@link Settings#values}. All keys of a plug-in are private. */
  public static boolean isPublic(String key) {
    List<String> path = ConfigUtil.splitPath(key);
    List<SettingGroup.Entry> matches =
        all().stream().filter(entry -> isAtOrBelow(entry, path)).toList();
    return !matches.isEmpty() && matches.stream().allMatch(SettingCatalog::isPublic);
  }

  private static boolean isAtOrBelow(SettingGroup.Entry entry, List<String> path) {
    String[] declared = entry.path().split("\\.");
    return declared.length >= path.size()
        && IntStream.range(0, path.size())
            .allMatch(i -> declared[i].equals(path.get(i)) || declared[i].matches("[A-Z]+"));
  }
}
