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
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Lists the declared settings for the configuration reference, the man page and reloads. */
public final class SettingCatalog {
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

  private static boolean isAtOrBelow(SettingGroup.Entry entry, List<String> path) {
    String[] declared = entry.path().split("\\.");
    return declared.length >= path.size()
        && IntStream.range(0, path.size())
            .allMatch(i -> declared[i].equals(path.get(i)) || declared[i].matches("[A-Z]+"));
  }
}
