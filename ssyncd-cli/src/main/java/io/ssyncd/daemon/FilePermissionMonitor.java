package io.ssyncd.daemon;

import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.files.FileSet;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.Warning;
import io.ssyncd.node.internal.StatusPart;
import io.ssyncd.node.internal.Strangers;
import io.ssyncd.node.warning.HostWarning;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Warns when other users could modify a file that the daemon executes or trusts. The daemon still
 * uses such files, and the warning stays until the permissions are fixed. Thread-safe.
 */
final class FilePermissionMonitor implements StatusPart {
  private static final Duration RESCAN_INTERVAL = Duration.ofSeconds(10);
  private static final Logger log = LoggerFactory.getLogger(FilePermissionMonitor.class);

  private volatile Settings settings;
  private final @Nullable Path config;
  private final AtomicBoolean scanRunning = new AtomicBoolean();
  private volatile long lastScanNanos = System.nanoTime();
  private volatile List<Warning> latestWarnings;

  /**
   * Creates a monitor that checks file permissions for the daemon that runs in this process.
   *
   * @param config the configuration file, or null if there is none
   */
  static FilePermissionMonitor forDaemon(Settings settings, @Nullable Path config) {
    return new FilePermissionMonitor(settings, config);
  }

  /**
   * Creates a monitor for {@code ssyncd --check}, which may run as a different user than the
   * daemon. The monitor assumes that the daemon runs as the owner of the data directory.
   */
  static FilePermissionMonitor forConfigCheck(Settings settings, Path config) {
    Path data = settings.node().dataDirectory();
    return Files.exists(data)
        ? new FilePermissionMonitor(settings, config, data)
        : new FilePermissionMonitor(settings, config);
  }

  private FilePermissionMonitor(Settings settings, @Nullable Path config, Path... ownedByDaemon) {
    this.settings = settings;
    this.config = config;
    this.latestWarnings = findFilesWritableByOthers(ownedByDaemon);
  }

  /** Returns the configuration file, or null if there is none. */
  @Nullable Path configFile() {
    return config;
  }

  /** Makes later scans check the files named in the new settings. */
  void updateSettings(Settings next) {
    settings = next;
  }

  /**
   * Returns the warnings from the last file permission scan. Rescans run in the background, so that
   * a hung disk cannot block the caller.
   */
  @Override
  public List<Warning> warnings() {
    boolean due = System.nanoTime() - lastScanNanos >= RESCAN_INTERVAL.toNanos();
    if (due && scanRunning.compareAndSet(false, true)) {
      Threads.startDaemon("ssyncd-files", this::rescanPermissions);
    }
    return latestWarnings;
  }

  @Override
  public List<NodeStatus.QueueStatus> queues() {
    return List.of();
  }

  private void rescanPermissions() {
    latestWarnings = findFilesWritableByOthers();
    lastScanNanos = System.nanoTime();
    scanRunning.set(false);
  }

  /**
   * Returns one warning for each file or directory that an untrusted user can modify. Root and the
   * daemon's user are trusted.
   *
   * @param pathsOwnedByDaemonUser paths whose owners are also trusted. {@code ssyncd --check} may
   *     run as a different user than the daemon, so it passes the data directory to identify the
   *     daemon's user.
   */
  private List<Warning> findFilesWritableByOthers(Path... pathsOwnedByDaemonUser) {
    Map<String, List<String>> settingsByProblem = new TreeMap<>();
    pathsToCheckBySettingName()
        .forEach(
            (name, file) -> {
              try {
                for (Strangers.Way problem :
                    new Strangers(pathsOwnedByDaemonUser).ways(Path.of(file.toString()))) {
                  settingsByProblem
                      .computeIfAbsent(problem.text(), text -> new ArrayList<>())
                      .add(name);
                }
              } catch (IOException | InvalidPathException e) {
                log.debug("Cannot check which users can modify {}.", file, e);
              }
            });
    List<Warning> warnings = new ArrayList<>();
    settingsByProblem.forEach(
        (text, names) ->
            warnings.add(
                HostWarning.OTHERS_CAN_CHANGE.createWarning(
                    String.join(", ", names) + ": " + text)));
    return warnings;
  }

  /**
   * Returns the files whose permissions are checked, keyed by the name of the setting that
   * configures each file. Each value is a {@code Path} or a {@code String}.
   */
  private Map<String, Object> pathsToCheckBySettingName() {
    Map<String, Object> files = new TreeMap<>();
    if (config != null) {
      files.put("the configuration file", config);
    }
    files.put("data-dir", settings.node().dataDirectory());
    settings
        .hooks()
        .commands()
        .forEach((on, run) -> files.put("hooks." + on.configKey(), run.get(0)));
    settings.files().ifPresent(sets -> sets.forEach(set -> addFileSetCommandPaths(set, files)));
    LogConfig cluster = settings.node().log();
    cluster.tls().ifPresent(tls -> files.put("cluster.tls.certificate", tls.certificate()));
    cluster.tls().ifPresent(tls -> files.put("cluster.tls.key", tls.key()));
    cluster.tls().ifPresent(tls -> files.put("cluster.tls.ca", tls.ca()));
    if (!cluster.self().witness()) {
      addLoadBalancerAndKeepalivedFiles(files);
    }
    return files;
  }

  private static void addFileSetCommandPaths(FileSet set, Map<String, Object> pathsBySettingName) {
    String name = "files.sets." + set.name();
    set.check().stream()
        .limit(1)
        .forEach(program -> pathsBySettingName.put(name + ".check", program));
    set.reload().stream()
        .limit(1)
        .forEach(program -> pathsBySettingName.put(name + ".reload", program));
  }

  private void addLoadBalancerAndKeepalivedFiles(Map<String, Object> pathsBySettingName) {
    settings.kinds().forEach(kind -> pathsBySettingName.putAll(kind.files()));
    NodeConfig.Promotion promotion = settings.node().promotion();
    promotion
        .trackFile()
        .ifPresent(
            file -> addFileAndParentDirectory(pathsBySettingName, "promotion.track-file", file));
    Optional<Path> fifo = promotion.following().notifyFifo();
    fifo.ifPresent(
        file -> addFileAndParentDirectory(pathsBySettingName, "promotion.notify-fifo", file));
  }

  /**
   * Adds a file that is created at run time to the paths whose permissions are checked. Also adds
   * the file's directory, because any user who can write to the directory could create the file
   * first.
   */
  private static void addFileAndParentDirectory(
      Map<String, Object> pathsBySettingName, String settingName, Path file) {
    pathsBySettingName.put(settingName, file);
    pathsBySettingName.put("the directory of " + settingName, file.resolveSibling(""));
  }
}
