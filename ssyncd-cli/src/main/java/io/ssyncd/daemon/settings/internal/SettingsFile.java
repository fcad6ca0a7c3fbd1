package io.ssyncd.daemon.settings.internal;

import com.typesafe.config.Config;
import io.ssyncd.daemon.hooks.HookConfig;
import io.ssyncd.daemon.settings.RecordKinds;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.data.DatasetReplicationConfig;
import io.ssyncd.directories.DirectoryConfig;
import io.ssyncd.files.FileSet;
import io.ssyncd.haproxy.HaproxyEndpoints;
import io.ssyncd.haproxy.override.OverrideEndpoints;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.net.HostPort;
import io.ssyncd.log.tls.TlsFiles;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.NodeConfig.Limits;
import io.ssyncd.node.NodeConfig.Promotion;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.HaproxyWarning;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.source.settings.CommonKindSettings;
import io.ssyncd.source.settings.Reload;
import io.ssyncd.source.settings.Setting;
import io.ssyncd.source.settings.SettingGroup;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * Reads the daemon's HOCON configuration file, whose root section is {@code ssyncd}. Unknown keys
 * are errors. Every key except {@code node}, {@code cluster.members} and {@code cluster.tls} has a
 * default.
 */
public final class SettingsFile {
  public static final int MAX_BYTES = 1024 * 1024;

  private static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,62}");

  static final SettingGroup TOP_LEVEL = new SettingGroup("");
  static final SettingGroup FOLLOWER = new SettingGroup("follower", Reload.REPLICATION);
  static final SettingGroup METRICS = new SettingGroup("metrics", Reload.METRICS);

  static final Setting<String> NODE =
      TOP_LEVEL.add(
          Setting.requiredText("node"),
          "Sets this member's name. It must be one of the names in cluster.members.");
  private static final Setting<Path> DATA_DIR =
      TOP_LEVEL.add(
          Setting.path("data-dir", "/var/lib/ssyncd"),
          "Sets the directory for the Raft log and its snapshots, which need a few hundred MB. The"
              + " daemon creates the directory, and only the daemon's user can access it. Two"
              + " daemons cannot share one directory.");
  private static final Setting<Integer> CPU_PERCENT =
      FOLLOWER.add(
          Setting.integer("cpu-percent", 10, 1, 100)
              .withDefaultText("10, and no limit for HAProxy"),
          "Sets the CPU limit for standby sync (a follower's continuous writes to the proxy and the"
              + " kernel), in percent of one core. The limit covers writes to HAProxy only if you"
              + " set this key, even to 10.");
  private static final Setting<String> METRICS_LISTEN =
      METRICS.add(
          Setting.text("listen", "127.0.0.1:7780").withType("HOST:PORT or off"),
          "Sets the address on which to serve Prometheus metrics, the status page, /ready and"
              + " /live. The value off disables them.");

  private final List<ConfigSection.RejectedKey> problems = new ArrayList<>();
  private final List<Warning> warnings = new ArrayList<>();
  private final SortedMap<String, String> values = new TreeMap<>();

  /** No replicated directory may contain this file. */
  private final Path file;

  private SettingsFile(Path file) {
    this.file = file;
  }

  public static boolean isValidClusterOrMemberName(String text) {
    return NAME.matcher(text).matches();
  }

  /**
   * Reads and validates a configuration file.
   *
   * @throws SettingsException if the file is unreadable or invalid; lists every problem with its
   *     file, line and key
   */
  public static Settings read(Path file) throws SettingsException {
    return read(
        ConfigFileParser.parse(
            file,
            warning -> LoggerFactory.getLogger(SettingsFile.class).warn("{}: {}.", file, warning)),
        file);
  }

  /**
   * Parses and validates a configuration given as a string.
   *
   * @param sourceName the name that error messages show in place of a file name
   * @throws SettingsException if the configuration is invalid
   */
  public static Settings parse(String text, String sourceName) throws SettingsException {
    return read(ConfigFileParser.parse(text, sourceName), Path.of(sourceName));
  }

  private static Settings read(Config unresolvedConfig, Path file) throws SettingsException {
    Config config = ConfigFileParser.resolveSubstitutions(unresolvedConfig, file);
    SettingsFile reader = new SettingsFile(file);
    ConfigSection root =
        ConfigSection.root(config.root(), unresolvedConfig.root(), reader.problems, reader.values);
    ConfigSection ssyncd = root.section("ssyncd");
    if (!ssyncd.present() && reader.problems.isEmpty()) {
      throw new SettingsException(
          file
              + ": the top-level section ssyncd is missing; put all settings inside ssyncd {"
              + " node = ... }",
          null);
    }
    Optional<Settings> settings;
    try {
      settings = reader.readSettings(ssyncd);
    } catch (InvalidPathException e) {
      throw ConfigFileParser.invalidPath(file, e);
    } catch (UncheckedIOException e) {
      throw new SettingsException(file + ": " + e.getMessage(), e);
    }
    root.reportUnknownKeys();
    if (!reader.problems.isEmpty()) {
      ErrorRedactor redactor = new ErrorRedactor(config.root());
      throw new SettingsException(reader.problems.stream().map(redactor::toProblem).toList(), null);
    }
    return settings.orElseThrow();
  }

  /** Returns empty if an error, which has been recorded, leaves this member out of the cluster. */
  private Optional<Settings> readSettings(ConfigSection ssyncd) {
    RemovedSettings.checkSingleValues(ssyncd);
    String node = NODE.read(ssyncd);
    Path dataDir = DATA_DIR.read(ssyncd);
    Settings.Control control = ControlSection.read(ssyncd.section("control"));
    warnings.addAll(control.warnings());
    SortedMap<Kind, RecordKindSection> kinds = new TreeMap<>();
    List<EndpointFactory> endpoints = new ArrayList<>();
    List<Warning> notEnabled = new ArrayList<>();
    RecordKinds.readersByKind()
        .forEach(
            (kind, reader) -> {
              ConfigSection section = ssyncd.section(kind.word());
              RecordKindSection common = RecordKindSection.read(kind, section);
              kinds.put(kind, common);
              RecordKindSection.warningIfImplicitlyDisabled(kind, section)
                  .ifPresent(notEnabled::add);
              endpoints.add(reader.read(section, common.maxRecords(), dataDir));
              section.reportUnknownKeysRecursively();
            });
    endpoints.replaceAll(
        factory ->
            factory instanceof HaproxyEndpoints haproxy
                ? haproxy.withClusterSocketBeside(control.socket())
                : factory);
    for (EndpointFactory factory : List.copyOf(endpoints)) {
      if (factory instanceof HaproxyEndpoints haproxy) {
        if (haproxy.isActiveActive()) {
          checkActiveActive(ssyncd.section(Kind.HAPROXY.word()), kinds);
        }
        addOverrideKinds(haproxy, endpoints, kinds);
      }
    }
    ConfigSection cluster = ssyncd.section("cluster");
    Duration digestEvery = ClusterSection.DIGEST_INTERVAL.read(cluster);
    Duration commitInterval = ClusterSection.COMMIT_INTERVAL.read(cluster);
    Duration clockLimit = ClusterSection.CLOCK_LIMIT.read(cluster);
    LogConfig log = ClusterSection.read(ssyncd, node, dataDir, warnings).orElse(null);
    List<Feed> feeds = kinds.values().stream().flatMap(kind -> kind.feeds().stream()).toList();
    RemovedSettings.checkRestoredKinds(ssyncd.section("promotion"), feeds);
    Promotion promotion = PromotionSection.read(ssyncd.section("promotion"));
    ConfigSection follower = ssyncd.section("follower");
    int cpuPercent = CPU_PERCENT.read(follower);
    boolean limitsHaproxy = CPU_PERCENT.isSet(follower);
    if (!limitsHaproxy) {
      // A reload compares these values, and must notice an explicit limit that equals the default.
      values.put("ssyncd.follower.cpu-percent", CPU_PERCENT.defaultValue());
    }
    follower.reportUnknownKeys();
    HookConfig hooks = HooksSection.read(ssyncd.section("hooks"));
    Optional<InetSocketAddress> metrics = readMetricsAddress(ssyncd.section("metrics"));
    Settings.Legacy legacy =
        LegacyCompatibilitySection.read(
            ssyncd.section("legacy"), ssyncd.section("control"), log, warnings);
    ConfigSection files = ssyncd.section("files");
    ConfigSection data = ssyncd.section("data");
    Optional<List<FileSet>> sets = Optional.empty();
    Optional<DatasetReplicationConfig> datasets = Optional.empty();
    ConfigSection shared = ssyncd.section("directories");
    List<DirectoryConfig> directories = List.of();
    if (files.present() || data.present() || shared.present()) {
      ReplicatedPathValidator pathValidator =
          createPathValidator(ssyncd, dataDir, log, hooks, endpoints);
      if (files.present()) {
        sets = Optional.of(new FilesSection(log, pathValidator, warnings).read(files));
      }
      if (data.present()) {
        datasets = Optional.of(DatasetsSection.read(data, log, pathValidator));
      }
      directories = new DirectoriesSection(log, pathValidator).read(shared);
    }
    int dataPort =
        data.present() || !directories.isEmpty()
            ? DatasetsSection.readPort(data, log)
            : DatasetsSection.DEFAULT_PORT;
    ssyncd.reportUnknownKeys();
    if (log == null) {
      return Optional.empty();
    }
    if (!log.self().witness()) {
      warnings.addAll(notEnabled);
      endpoints.forEach(factory -> warnings.addAll(factory.objections()));
    }
    Map<Kind, Integer> maxRecords = new TreeMap<>();
    kinds.forEach((kind, section) -> maxRecords.put(kind, section.maxRecords()));
    NodeConfig nodeConfig =
        new NodeConfig(
            dataDir,
            log,
            feeds,
            promotion,
            Limits.of(maxRecords),
            digestEvery,
            buildStandbySyncConfig(kinds, cpuPercent, limitsHaproxy),
            clockLimit,
            List.of(),
            commitInterval);
    return Optional.of(
        new Settings(
            nodeConfig,
            ClusterSection.MIN_FREE.read(cluster),
            control,
            endpoints,
            hooks,
            metrics,
            legacy,
            sets,
            datasets,
            directories,
            dataPort,
            warnings,
            values));
  }

  /** Overrides have no section of their own. Every member writes them as soon as they commit. */
  private static void addOverrideKinds(
      HaproxyEndpoints haproxy,
      List<EndpointFactory> endpoints,
      SortedMap<Kind, RecordKindSection> kinds) {
    boolean enabled = !Objects.requireNonNull(kinds.get(Kind.HAPROXY)).feeds().isEmpty();
    for (OverrideEndpoints overrides : haproxy.overrideFactories()) {
      List<Feed> feeds = enabled ? List.of(new Feed(overrides.kind(), Feed.ALL_TABLES)) : List.of();
      kinds.put(
          overrides.kind(),
          new RecordKindSection(
              feeds,
              Limits.MAX_RECORDS,
              /* continuousStandbySync= */ true,
              Map.of(),
              Duration.ZERO));
      endpoints.add(overrides);
    }
  }

  private void checkActiveActive(ConfigSection section, SortedMap<Kind, RecordKindSection> kinds) {
    RecordKindSection haproxy = Objects.requireNonNull(kinds.get(Kind.HAPROXY));
    String reason = " with mode = active-active, because every balancer needs new entries at once";
    if (!haproxy.standbySyncInterval().isZero()) {
      CommonKindSettings.standbySyncInterval(Kind.HAPROXY).reject(section, "must be 0" + reason);
    }
    List<String> others =
        kinds.entrySet().stream()
            .filter(each -> each.getKey() != Kind.HAPROXY && !each.getValue().feeds().isEmpty())
            .map(each -> each.getKey().word())
            .toList();
    if (!others.isEmpty()) {
      warnings.add(
          HaproxyWarning.HAPROXY_ONLY_ACTIVE_ACTIVE.createWarning(
              ("haproxy.mode = active-active applies to HAProxy only. Pound, nftables maps and"
                      + " xt_recent remain active-standby, so only the leader may serve the clients"
                      + " of: %s.")
                  .formatted(String.join(", ", others))));
    }
  }

  /**
   * Creates the validator for the paths of all replicated directories. Those paths must not contain
   * the daemon's configuration, keys, data directory or any program that the daemon runs.
   */
  private ReplicatedPathValidator createPathValidator(
      ConfigSection ssyncd,
      Path dataDir,
      @Nullable LogConfig log,
      HookConfig hooks,
      List<EndpointFactory> endpoints) {
    ReplicatedPathValidator pathValidator =
        new ReplicatedPathValidator(dataDir).forbidReplicatingFile("the configuration file", file);
    if (log != null && log.tls().isPresent()) {
      TlsFiles tls = log.tls().get();
      pathValidator.forbidReplicatingFile("cluster.tls.certificate", tls.certificate());
      pathValidator.forbidReplicatingFile("cluster.tls.key", tls.key());
      pathValidator.forbidReplicatingFile("cluster.tls.ca", tls.ca());
    }
    ConfigSection cluster = ssyncd.section("cluster");
    if (ClusterSection.KEY_FILE.isSet(cluster)) {
      pathValidator.forbidReplicatingFile(
          "cluster.key-file", ClusterSection.KEY_FILE.read(cluster));
    }
    hooks
        .commands()
        .forEach(
            (on, run) ->
                pathValidator.forbidReplicatingFile(
                    "hooks." + on.configKey(), Path.of(run.get(0))));
    for (EndpointFactory endpoint : endpoints) {
      endpoint
          .files()
          .forEach(
              (name, at) -> {
                Path program = Path.of(at);
                if (Files.isRegularFile(program) && Files.isExecutable(program)) {
                  pathValidator.forbidReplicatingFile(name, program);
                }
              });
    }
    return pathValidator;
  }

  private static NodeConfig.Materialise buildStandbySyncConfig(
      SortedMap<Kind, RecordKindSection> kinds, int cpuPercent, boolean limitsHaproxy) {
    Set<Kind> continuous = new TreeSet<>();
    Map<Feed, Boolean> exceptions = new TreeMap<>();
    Map<Kind, Duration> intervals = new TreeMap<>();
    Set<Kind> exemptFromCpuLimit = new TreeSet<>();
    kinds.forEach(
        (kind, section) -> {
          if (section.continuousStandbySync()) {
            continuous.add(kind);
          }
          exceptions.putAll(section.standbySyncOverrides());
          intervals.put(kind, section.standbySyncInterval());
          if (kind.isOverride() || (kind == Kind.HAPROXY && !limitsHaproxy)) {
            exemptFromCpuLimit.add(kind);
          }
        });
    return new NodeConfig.Materialise(
        continuous, exceptions, intervals, cpuPercent, exemptFromCpuLimit);
  }

  private Optional<InetSocketAddress> readMetricsAddress(ConfigSection metrics) {
    String listen = METRICS_LISTEN.read(metrics);
    metrics.reportUnknownKeys();
    if (listen.equals("off")) {
      return Optional.empty();
    }
    Optional<HostPort> at = HostPort.parse(listen, 0);
    if (at.isEmpty()) {
      METRICS_LISTEN.reject(metrics, HostPort.EXPECTED + " or off, not \"" + listen + "\"");
    }
    return at.map(a -> new InetSocketAddress(a.host(), a.port()));
  }
}
