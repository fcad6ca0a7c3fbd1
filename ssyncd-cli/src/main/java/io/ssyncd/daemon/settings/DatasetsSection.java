package io.ssyncd.daemon.settings;

import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import io.ssyncd.data.Dataset;
import io.ssyncd.data.DatasetReplicationConfig;
import io.ssyncd.data.SnapshotRetention;
import io.ssyncd.log.LogConfig;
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

  private static final SnapshotRetention DEFAULT_RETENTION = new SnapshotRetention(0, 10, 24, 14);
  private static final long MIN_BYTES_PER_SECOND = 1000;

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
    Duration second = Duration.ofSeconds(1);
    Duration every = data.duration("every", Duration.ofMinutes(1), second, Duration.ofDays(1));
    SnapshotRetention keep = readRetention(data.section("keep"));
    checkTotalSnapshotsToKeep(data, keep);
    Duration maxAbsence = data.duration("away", Duration.ofDays(7), second, Duration.ofDays(365));
    int minFree = data.percent("min-free", 10, 99);
    long limit = readBandwidthLimit(data);
    int streams = data.integer("streams", 2, 1, DatasetReplicationConfig.MAX_STREAMS);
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
    int port = data.integer("port", DEFAULT_PORT, 1, 65535);
    if (clusterConfig != null && clusterConfig.listenAddress().port() == port) {
      data.wrong(
          "port", "is " + port + ", which is already this member's Raft port; choose another port");
    }
    return port;
  }

  private static SnapshotRetention readRetention(ConfigSection retentionSection) {
    int maxCount = SnapshotRetention.MAX_GENERATIONS;
    SnapshotRetention read =
        new SnapshotRetention(
            retentionSection.integer("seconds", DEFAULT_RETENTION.seconds(), 0, maxCount),
            retentionSection.integer("minutes", DEFAULT_RETENTION.minutes(), 0, maxCount),
            retentionSection.integer("hours", DEFAULT_RETENTION.hours(), 0, maxCount),
            retentionSection.integer("days", DEFAULT_RETENTION.days(), 0, maxCount));
    retentionSection.reportUnknownKeys();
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

  private static long readBandwidthLimit(ConfigSection data) {
    String text = data.string("limit", "50 MB/s");
    long bytes = text.endsWith("/s") ? parseBytes(text.substring(0, text.length() - 2)) : 0;
    if (bytes < MIN_BYTES_PER_SECOND && !text.equals("off")) {
      data.wrong(
          "limit",
          "must be off or a rate of at least 1 kB/s, such as 50 MB/s, not \"" + text + "\"");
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
      Optional<String> zfs = set.string("zfs");
      Optional<String> btrfs = set.string("btrfs");
      String copies = set.required("copies");
      List<String> unreplicated = readUnreplicatedPaths(set);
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

  private static List<String> readUnreplicatedPaths(ConfigSection datasetSection) {
    List<String> paths = new ArrayList<>();
    for (String written : datasetSection.strings("unreplicated", List.of())) {
      String path = written.replaceFirst("/+$", "");
      if (Stream.of(path.split("/", -1)).anyMatch(name -> name.matches("\\.{0,2}"))) {
        datasetSection.wrong(
            "unreplicated",
            "must list paths relative to the dataset, such as var/cache, not \"" + written + "\"");
      }
      paths.add(path);
    }
    return paths;
  }
}
