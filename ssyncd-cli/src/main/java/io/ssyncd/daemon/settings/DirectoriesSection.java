package io.ssyncd.daemon.settings;

import io.ssyncd.data.Dataset;
import io.ssyncd.directories.DirectoryConfig;
import io.ssyncd.log.LogConfig;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Reads the configuration section {@code directories}, which defines the shared directories. This
 * class does not check that they exist, because a missing disk must not stop session replication.
 */
final class DirectoriesSection {
  private static final Duration SECOND = Duration.ofSeconds(1);
  private static final Duration DAY = Duration.ofDays(1);

  private final @Nullable LogConfig log;
  private final ReplicatedPathValidator paths;

  /**
   * @param log the settings from the section {@code cluster}; null if this member is missing from
   *     the member list, an error that has already been recorded
   */
  DirectoriesSection(@Nullable LogConfig log, ReplicatedPathValidator paths) {
    this.log = log;
    this.paths = paths;
  }

  List<DirectoryConfig> read(ConfigSection directories) {
    ConfigSection named = directories.section("sets");
    List<DirectoryConfig> all = new ArrayList<>();
    for (String name : named.names()) {
      if (Dataset.NAME_PATTERN.matcher(name).matches()) {
        all.add(readDirectory(name, named.section(name)));
      } else {
        named.wrong(
            name,
            "is not a valid name for a shared directory; use up to 48 letters, digits, hyphens and"
                + " underscores");
      }
    }
    if (all.size() > DirectoryConfig.MAX_DIRECTORIES) {
      directories.wrong(
          "sets",
          "has more than the maximum of " + DirectoryConfig.MAX_DIRECTORIES + " directories");
    }
    if (!all.isEmpty() && log != null && log.tls().isEmpty()) {
      directories.wrong("sets", DatasetsSection.TLS_REQUIRED);
    }
    directories.reportUnknownKeys();
    return all;
  }

  private DirectoryConfig readDirectory(String name, ConfigSection set) {
    Path path = set.path("path", "");
    if (!set.required("path").isEmpty()) {
      if (path.isAbsolute() && Files.exists(path) && !Files.isDirectory(path)) {
        set.wrong("path", "is not a directory");
      } else {
        paths
            .validateAndRegisterReplicatedPath(
                "the path of shared directory " + name, path, Map.of())
            .ifPresent(why -> set.wrong("path", why));
      }
    }
    List<String> members = readMembers(set, "members");
    if (set.isEmptyList("members")) {
      set.wrong("members", "is empty; remove it to share the directory among all balancers");
    }
    List<String> receiveOnly = readMembers(set, "receive-only");
    checkReceiveOnly(set, members, receiveOnly);
    DirectoryConfig defaults = DirectoryConfig.withDefaults(name, path);
    Duration settle =
        set.duration("settle", defaults.settle(), DirectoryConfig.MIN_SETTLE, Duration.ofHours(1));
    DirectoryConfig config =
        new DirectoryConfig(
            name,
            path,
            members,
            receiveOnly,
            readPatterns(set, "exclude", "exclude", path),
            settle,
            set.readSizeInBytes("big-file", defaults.bigFileBytes(), 1L << 20, 1L << 40),
            set.duration("big-settle", defaults.bigSettle(), DirectoryConfig.MIN_SETTLE, DAY),
            readCopyOpenAfter(set),
            set.duration("rescan", defaults.rescan(), SECOND, Duration.ofDays(30)),
            set.duration("trash", defaults.trash(), SECOND, Duration.ofDays(365)),
            set.percent("max-delete", defaults.maxDeletePercent(), 100),
            readPatterns(set, "max-delete-exempt", "exempt", path),
            set.percent("min-free", defaults.minFreePercent(), 99),
            set.duration("max-lag", defaults.maxLag(), SECOND, DAY));
    set.reportUnknownKeys();
    return config;
  }

  /** Also refuses patterns in a shell's syntax, which would silently match nothing. */
  private static List<String> readPatterns(ConfigSection set, String key, String verb, Path path) {
    List<String> patterns = FilesSection.readPatterns(set, key, verb, path, "shared directory");
    for (String each : patterns) {
      if (each.startsWith("./")) {
        set.wrong(
            key, "has \"" + each + "\": start it with / to match only at the top of the directory");
      } else if (each.contains("[") || each.contains("{")) {
        set.wrong(
            key,
            "has \""
                + each
                + "\": the only wildcards are * and ?. List each alternative, or match a bracket"
                + " with ?");
      }
    }
    return patterns;
  }

  private static Duration readCopyOpenAfter(ConfigSection set) {
    String key = "copy-open-after";
    return set.string(key, "off").equals("off")
        ? Duration.ZERO
        : set.duration(key, SECOND, SECOND, Duration.ofDays(30));
  }

  private List<String> readMembers(ConfigSection set, String key) {
    List<String> members = set.strings(key, List.of());
    Set<String> seen = new HashSet<>();
    for (String member : members) {
      if (!seen.add(member)) {
        set.wrong(key, "names " + member + " twice");
      } else if (log != null && !log.members().containsKey(member)) {
        set.wrong(
            key,
            "names " + member + ", which is not in cluster.members: " + log.members().keySet());
      }
    }
    return members;
  }

  private void checkReceiveOnly(ConfigSection set, List<String> members, List<String> receiveOnly) {
    if (log == null || receiveOnly.isEmpty()) {
      return;
    }
    List<String> holders =
        members.isEmpty()
            ? log.members().entrySet().stream()
                .filter(member -> !member.getValue().witness())
                .map(Map.Entry::getKey)
                .toList()
            : members;
    for (String member : receiveOnly) {
      if (log.members().containsKey(member) && !holders.contains(member)) {
        set.wrong(
            "receive-only",
            "names %s, which is not among the directory's members %s; list it in members too"
                .formatted(member, holders));
      }
    }
    if (receiveOnly.containsAll(holders)) {
      set.wrong("receive-only", "names all members of the directory, so none could publish a file");
    }
  }
}
