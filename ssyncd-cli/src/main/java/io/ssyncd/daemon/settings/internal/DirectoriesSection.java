package io.ssyncd.daemon.settings.internal;

import static io.ssyncd.directories.DirectoryConfig.MIN_SETTLE;
import static java.time.Duration.ofDays;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;

import io.ssyncd.data.Dataset;
import io.ssyncd.directories.DirectoryConfig;
import io.ssyncd.log.LogConfig;
import io.ssyncd.source.settings.Setting;
import io.ssyncd.source.settings.SettingGroup;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Reads the configuration section {@code directories}, which defines the shared directories. This
 * class does not check that they exist, because a missing disk must not stop session replication.
 */
final class DirectoriesSection {
  static final SettingGroup SETTINGS = new SettingGroup("directories.sets.NAME");

  private static final Setting<Optional<Path>> PATH =
      SETTINGS.add(
          ConfigSection.requiredPath("path"),
          "Names the shared directory, which must exist. It must not be a system directory, contain"
              + " ssyncd's own files, or overlap with another replicated directory. ssyncd keeps"
              + " its own files in the subdirectory .ssyncd. The path may differ between members,"
              + " and its own owner, mode and ACLs are not replicated.");
  private static final Setting<List<String>> MEMBERS =
      SETTINGS.add(
          Setting.list("members").withDefaultText("all balancers"),
          "Lists the members that hold the directory. A witness holds it only if it is listed"
              + " here.");
  private static final Setting<List<String>> RECEIVE_ONLY =
      SETTINGS.add(
          Setting.list("receive-only"),
          "Lists the directory's members that never publish their local changes, such as a backup"
              + " host.");
  private static final Setting<List<String>> EXCLUDE =
      SETTINGS.add(
          Setting.list("exclude"),
          "Lists patterns for file names or relative paths that are not replicated; * and ? are"
              + " wildcards. A pattern with a slash, such as /tmp or a/b, matches from the top of"
              + " the directory. No name is excluded by default.");
  private static final Setting<Duration> SETTLE =
      SETTINGS.add(
          Setting.duration("settle", ofMillis(500), MIN_SETTLE, ofHours(1)),
          "Sets how long a closed file must stay unchanged before ssyncd publishes it.");
  private static final Setting<Long> BIG_FILE =
      SETTINGS.add(
          ConfigSection.size("big-file", 128L << 20, 1L << 20, 1L << 40),
          "Sets the size from which a file waits for big-settle instead of settle.");
  private static final Setting<Duration> BIG_SETTLE =
      SETTINGS.add(
          Setting.duration("big-settle", ofMinutes(1), MIN_SETTLE, ofDays(1)),
          "Sets how long a big file must stay unchanged before ssyncd publishes it.");
  private static final Setting<Duration> COPY_OPEN_AFTER =
      SETTINGS.add(
          Setting.text("copy-open-after", "off")
              .withType("duration, 1 s to 720 h, or off")
              .map(
                  (set, key, text) ->
                      text.equals("off")
                          ? Duration.ZERO
                          : set.duration(key, ofSeconds(1), ofSeconds(1), ofDays(30))),
          "Sets how long a file may stay open or keep changing, as a log does, before ssyncd"
              + " publishes it anyway. The other members may then receive a partly written file.");
  private static final Setting<Duration> RESCAN =
      SETTINGS.add(
          Setting.duration("rescan", ofHours(1), ofSeconds(1), ofDays(30)),
          "Sets the interval of full scans, which find the changes that inotify did not report.");
  private static final Setting<Duration> TRASH =
      SETTINGS.add(
          Setting.duration("trash", ofDays(7), ofSeconds(1), ofDays(365)),
          "Sets how long a member keeps the files that other members deleted or replaced. They are"
              + " dropped earlier if current files need the space. The losers of conflicts never"
              + " expire.");
  private static final Setting<Integer> MAX_DELETE =
      SETTINGS.add(
          ConfigSection.percentage("max-delete", 10, 100),
          "Sets the share of the files that a member may delete within an hour. Beyond this share"
              + " and 100 files, or if the directory is emptied, the member holds its deletions"
              + " until you run ssyncdctl directories confirm or restore. Files that were created"
              + " and deleted within ten minutes do not count towards the share. A member also"
              + " holds the deletion of more than ten files while its daemon was stopped. The value"
              + " 100 % disables these checks.");
  private static final Setting<List<String>> MAX_DELETE_EXEMPT =
      SETTINGS.add(
          Setting.list("max-delete-exempt"),
          "Lists patterns, written as in exclude, for replicated paths that max-delete does not"
              + " count, such as /cache. Emptying the whole directory is still held. The list may"
              + " differ between members.");
  private static final Setting<Integer> MIN_FREE =
      SETTINGS.add(
          ConfigSection.percentage("min-free", 5, 99),
          "Sets the minimum free space in the directory's file system. To keep it free, the member"
              + " drops files from its trash. If that would not suffice, it keeps the trash and"
              + " pauses fetching. The trash also gives way to keep this share of the inodes free,"
              + " and at least 1%.");
  private static final Setting<Duration> MAX_LAG =
      SETTINGS.add(
          Setting.duration("max-lag", ofMinutes(1), ofSeconds(1), ofDays(1)),
          "Sets how long a change may wait to be scanned, published or fetched before ssyncdctl"
              + " status exits with 1. Open and settling files do not count.");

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
    Optional<Path> configured = PATH.read(set);
    Path path = configured.orElse(Path.of(""));
    if (configured.isPresent()) {
      if (path.isAbsolute() && Files.exists(path) && !Files.isDirectory(path)) {
        PATH.reject(set, "is not a directory");
      } else {
        paths
            .validateAndRegisterReplicatedPath(
                "the path of shared directory " + name, path, Map.of())
            .ifPresent(why -> PATH.reject(set, why));
      }
    }
    List<String> members = FilesSection.readMembers(set, MEMBERS, log, /* allowsWitnesses= */ true);
    if (set.isEmptyList(MEMBERS.key())) {
      MEMBERS.reject(set, "is empty; remove it to share the directory among all balancers");
    }
    List<String> receiveOnly =
        FilesSection.readMembers(set, RECEIVE_ONLY, log, /* allowsWitnesses= */ true);
    checkReceiveOnly(set, members, receiveOnly);
    Duration settle = SETTLE.read(set);
    DirectoryConfig config =
        new DirectoryConfig(
            name,
            path,
            members,
            receiveOnly,
            readPatterns(set, EXCLUDE, "exclude", path),
            settle,
            BIG_FILE.read(set),
            BIG_SETTLE.read(set),
            COPY_OPEN_AFTER.read(set),
            RESCAN.read(set),
            TRASH.read(set),
            MAX_DELETE.read(set),
            readPatterns(set, MAX_DELETE_EXEMPT, "exempt", path),
            MIN_FREE.read(set),
            MAX_LAG.read(set));
    set.reportUnknownKeys();
    return config;
  }

  /** Also refuses patterns in a shell's syntax, which would silently match nothing. */
  private static List<String> readPatterns(
      ConfigSection set, Setting<List<String>> setting, String verb, Path path) {
    List<String> patterns = FilesSection.readPatterns(set, setting, verb, path, "shared directory");
    for (String each : patterns) {
      if (each.startsWith("./")) {
        setting.reject(
            set, "has \"" + each + "\": start it with / to match only at the top of the directory");
      } else if (each.contains("[") || each.contains("{")) {
        setting.reject(
            set,
            "has \""
                + each
                + "\": the only wildcards are * and ?. List each alternative, or match a bracket"
                + " with ?");
      }
    }
    return patterns;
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
        RECEIVE_ONLY.reject(
            set,
            "names %s, which is not among the directory's members %s; list it in members too"
                .formatted(member, holders));
      }
    }
    if (receiveOnly.containsAll(holders)) {
      RECEIVE_ONLY.reject(set, "names all members of the directory, so none could publish a file");
    }
  }
}
