package io.ssyncd.daemon.settings.internal;

import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import io.ssyncd.data.Dataset;
import io.ssyncd.data.DatasetReplicationConfig;
import io.ssyncd.data.SnapshotRetention;
import io.ssyncd.log.LogConfig;
import io.ssyncd.source.KindSettings;
import io.ssyncd.source.settings.Setting;
import io.ssyncd.source.settings.SettingGroup;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Reads the configuration section {@code data}, which defines the replicated datasets. This class
 * does not check that the pools exist, because a missing pool must not stop session replication.
 */
final class DatasetsSection {
  static final int DEFAULT_PORT = 7778;
  static final String TLS_REQUIRED =
      "requires TLS; create certificates with ssyncd tls init and configure them in cluster.tls";

  private static final long MIN_BYTES_PER_SECOND = 1000;

  static final SettingGroup SETTINGS = new SettingGroup("data");

  private static final Setting<Integer> PORT =
      SETTINGS.add(
          Setting.integer("port", DEFAULT_PORT, 1, 65535),
          "Sets the TCP port on which this member serves datasets and shared directories to the"
              + " other members. The daemon listens on the same IP address as for Raft traffic.");
  private static final Setting<Duration> EVERY =
      SETTINGS.add(
          Setting.duration(
              "every", Duration.ofMinutes(1), Duration.ofSeconds(1), Duration.ofDays(1)),
          "Sets how often the leader takes a snapshot of each ZFS or btrfs dataset that has"
              + " changed. Command output calls such a snapshot a generation.");
  private static final Setting<Integer> SECONDS = declareRetention("second", 0);
  private static final Setting<Integer> MINUTES = declareRetention("minute", 10);
  private static final Setting<Integer> HOURS = declareRetention("hour", 24);
  private static final Setting<Integer> DAYS = declareRetention("day", 14);
  private static final Setting<Duration> AWAY =
      SETTINGS.add(
          Setting.duration("away", Duration.ofDays(7), Duration.ofSeconds(1), Duration.ofDays(365)),
          "Sets how long a member can be unreachable and still update its dataset replicas by an"
              + " incremental transfer instead of a full one.");
  private static final Setting<Integer> MIN_FREE =
      SETTINGS.add(
          ConfigSection.percentage("min-free", 10, 99),
          "Sets the minimum free space in the ZFS pool or btrfs file system that holds a dataset."
              + " If less space is free, ssyncd first deletes old dataset snapshots and then stops"
              + " creating new ones.");
  private static final Setting<Long> LIMIT =
      SETTINGS.add(
          Setting.text("limit", "50 MB/s")
              .withType("rate of at least 1 kB/s, or off")
              .map(DatasetsSection::parseRate),
          "Sets the bandwidth limit for the dataset snapshots that this member downloads, summed"
              + " over all datasets. While a new leader takes over, the limit applies to each"
              + " dataset separately.");
  private static final Setting<Integer> STREAMS =
      SETTINGS.add(
          Setting.integer("streams", 2, 1, DatasetReplicationConfig.MAX_STREAMS),
          "Sets the number of datasets that this member downloads from other members in parallel.");
  private static final Setting<Optional<String>> ZFS =
      SETTINGS.add(
          Setting.optionalText("sets.NAME.zfs"),
          "Names the ZFS dataset to replicate, including its children. Applications use this"
              + " dataset on the leader. It must not be the root of a pool. Each dataset needs"
              + " either the key zfs or the key btrfs.");
  private static final Setting<Optional<String>> BTRFS =
      SETTINGS.add(
          Setting.optionalText("sets.NAME.btrfs").withType("path"),
          "Names the btrfs subvolume to replicate. It must not contain ssyncd's own files. Each"
              + " dataset needs either the key zfs or the key btrfs.");
  private static final Setting<String> COPIES =
      SETTINGS.add(
          Setting.requiredText("sets.NAME.copies"),
          "Sets where ssyncd stores this dataset's replica and snapshots: a ZFS dataset in the same"
              + " pool, or a directory on the same btrfs mount. ssyncd creates it if necessary."
              + " Several datasets can share this location.");
  private static final Setting<List<String>> UNREPLICATED =
      SETTINGS.add(
          Setting.list("sets.NAME.unreplicated").map(DatasetsSection::parsePaths),
          "Lists the mount points and nested subvolumes inside the dataset that you do not need"
              + " replicated. Give each path relative to the dataset. An unlisted mount point or"
              + " nested subvolume raises the warning data-nested.");

  private DatasetsSection() {}

  /**
   * Reads and validates the configuration section {@code data}.
   *
   * @param clusterConfig the settings from the section {@code cluster}; null if this member is
   *     missing from the member list, an error that has already been recorded
   * @param reservedPaths rejects paths that overlap with the daemon's own files or with a file set
   */
  static DatasetReplicationConfig read(
      ConfigSection data,
      @Nullable LogConfig clusterConfig,
      ReplicatedPathValidator reservedPaths) {
    int port = readPort(data, clusterConfig);
    Duration every = EVERY.read(data);
    SnapshotRetention keep = readRetention(data.section("keep"));
    checkTotalSnapshotsToKeep(data, keep);
    Duration maxAbsence = AWAY.read(data);
    int minFree = MIN_FREE.read(data);
    long limit = LIMIT.read(data);
    int streams = STREAMS.read(data);
    List<Dataset> sets =
        readDatasets(data.section("sets"), new DatasetLocationValidator(reservedPaths));
    if (sets.size() > Dataset.MAX_DATASETS) {
      data.wrong("sets", "has more than the maximum of " + Dataset.MAX_DATASETS + " datasets");
    }
    if (!sets.isEmpty() && clusterConfig != null && clusterConfig.tls().isEmpty()) {
      data.wrong("sets", TLS_REQUIRED);
    }
    data.reportUnknownKeys();
    return new DatasetReplicationConfig(
        port, every, keep, maxAbsence, minFree, limit, streams, sets);
  }

  /** Reads the port for datasets and shared directories. The section may be absent. */
  static int readPort(ConfigSection data, @Nullable LogConfig clusterConfig) {
    int port = PORT.read(data);
    if (clusterConfig != null && clusterConfig.listenAddress().port() == port) {
      PORT.reject(
          data, "is " + port + ", which is already this member's Raft port; choose another port");
    }
    return port;
  }

  private static Setting<Integer> declareRetention(String unit, int fallback) {
    return SETTINGS.add(
        Setting.integer("keep." + unit + "s", fallback, 0, SnapshotRetention.MAX_GENERATIONS),
        ("Sets the number of UNITs of history in which ssyncd keeps one dataset snapshot per UNIT."
             + " For example, the value 3 keeps the newest snapshot from each of the last 3 UNITs"
             + " in which a snapshot was taken.")
            .replace("UNIT", unit));
  }

  private static SnapshotRetention readRetention(ConfigSection keep) {
    SnapshotRetention read =
        new SnapshotRetention(
            SECONDS.read(keep), MINUTES.read(keep), HOURS.read(keep), DAYS.read(keep));
    keep.reportUnknownKeys();
    return read;
  }

  private static void checkTotalSnapshotsToKeep(ConfigSection data, SnapshotRetention retention) {
    int all = retention.seconds() + retention.minutes() + retention.hours() + retention.days();
    if (all > SnapshotRetention.MAX_GENERATIONS) {
      data.wrong(
          "keep",
          "adds up to "
              + all
              + " dataset snapshots to keep (keys that are not set count with their defaults); the"
              + " maximum is "
              + SnapshotRetention.MAX_GENERATIONS);
    }
  }

  private static long parseRate(KindSettings data, String key, String text) {
    long bytes = text.endsWith("/s") ? parseBytes(text.substring(0, text.length() - 2)) : 0;
    if (bytes < MIN_BYTES_PER_SECOND && !text.equals("off")) {
      data.wrong(
          key, "must be off or a rate of at least 1 kB/s, such as 50 MB/s, not \"" + text + "\"");
    }
    return bytes;
  }

  /** Parses a size such as {@code 50 MB} into bytes. Returns 0 if the text is invalid. */
  private static long parseBytes(String size) {
    try {
      return ConfigFactory.parseMap(Map.of("size", size)).getBytes("size");
    } catch (ConfigException | IllegalArgumentException e) {
      return 0;
    }
  }

  private static List<Dataset> readDatasets(
      ConfigSection datasetsSection, DatasetLocationValidator locationValidator) {
    List<Dataset> sets = new ArrayList<>();
    for (String name : datasetsSection.names()) {
      if (!Dataset.NAME_PATTERN.matcher(name).matches()) {
        datasetsSection.wrong(
            name,
            "is not a valid dataset name; use up to 48 letters, digits, hyphens and underscores");
        continue;
      }
      ConfigSection set = datasetsSection.section(name);
      Optional<String> zfs = ZFS.read(set);
      Optional<String> btrfs = BTRFS.read(set);
      String copies = COPIES.read(set);
      List<String> unreplicated = UNREPLICATED.read(set);
      set.reportUnknownKeys();
      if (zfs.isPresent() == btrfs.isPresent()) {
        datasetsSection.wrong(name, "must set exactly one of zfs = POOL/DATASET and btrfs = /PATH");
      } else if (!copies.isEmpty()) {
        Dataset dataset =
            zfs.isPresent()
                ? new Dataset(name, Dataset.FileSystem.ZFS, zfs.get(), copies, unreplicated)
                : new Dataset(
                    name, Dataset.FileSystem.BTRFS, btrfs.orElseThrow(), copies, unreplicated);
        locationValidator.validateLocations(dataset, set);
        sets.add(dataset);
      }
    }
    return sets;
  }

  private static List<String> parsePaths(KindSettings set, String key, List<String> texts) {
    List<String> paths = new ArrayList<>();
    for (String written : texts) {
      String path = written.replaceFirst("/+$", "");
      if (Stream.of(path.split("/", -1)).anyMatch(name -> name.matches("\\.{0,2}"))) {
        set.wrong(
            key,
            "must list paths relative to the dataset, such as var/cache, not \"" + written + "\"");
      }
      paths.add(path);
    }
    return paths;
  }
}
