package io.ssyncd.source.pound;

import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Determines which version of pound.cfg a running Pound has loaded. Pound reads the file only at
 * startup, so the file may have changed since. Not thread-safe.
 *
 * <p>The candidates are the versions that this ssyncd process has read, and the copy that an
 * earlier ssyncd process saved to disk.
 */
final class LoadedPoundConfigTracker {
  /**
   * The maximum number of remembered versions of pound.cfg. Each relevant change to the file
   * creates a version.
   */
  private static final int MAX_VERSIONS = 8;

  /**
   * ssyncd assumes that Pound loaded a pound.cfg that was written up to this long after the process
   * started. The process may have begun as a script that wrote the file and then executed Pound.
   * Applies to a Pound that runs without a monitor (parent) process.
   */
  private static final long START_SLACK_MS = 100;

  /**
   * ssyncd assumes that a forked Pound worker uses a pound.cfg that was written up to this long
   * after the worker's measured start time.
   *
   * <p>The value covers only the error in measuring the start time. That is enough, because Pound's
   * monitor (parent) process reads pound.cfg before it forks the worker.
   */
  private static final long FORK_SLACK_MS = 12;

  private final Optional<FarmConfigCache> cache;
  private final Deque<ConfigVersion> versions = new ArrayDeque<>();

  /**
   * Whether pound.cfg on disk still matches the newest remembered version, which is the first
   * element of {@link #versions}.
   */
  private boolean newestIsCurrent;

  private @Nullable LoadedConfig last;

  /**
   * One version of pound.cfg, with the time it took effect and the time it was last seen on disk.
   */
  private record ConfigVersion(PoundFarm farm, Instant effectiveSince, Instant lastSeen) {
    boolean wasOnDiskAt(long timeMs, long toleranceMs, boolean stillCurrent) {
      return effectiveSince.toEpochMilli() <= timeMs + toleranceMs
          && (stillCurrent || timeMs + START_SLACK_MS <= lastSeen.toEpochMilli());
    }
  }

  private record LoadedConfig(PeerProcess poundParentProcess, PoundFarm farm) {}

  LoadedPoundConfigTracker(Optional<FarmConfigCache> cache) {
    this.cache = cache;
  }

  void onPoundConfigRead(PoundFarm currentConfig) {
    ConfigVersion before = versions.peekFirst();
    Instant at = Instant.now();
    boolean untouched =
        before != null
            && newestIsCurrent
            && !currentConfig.configFilesLastChangedAt().isAfter(before.lastSeen())
            && before.farm().hasSameStructure(currentConfig);
    if (untouched) {
      versions.removeFirst();
      versions.addFirst(new ConfigVersion(currentConfig, before.effectiveSince(), at));
      return;
    }
    if (versions.size() == MAX_VERSIONS) {
      versions.removeLast();
    }
    // A version of pound.cfg normally takes effect at the file's change time. But if a symlink was
    // switched to an older file, the file's change time predates the switch. In that case, use the
    // time at which the previous version was last seen on disk.
    boolean older =
        before != null && currentConfig.configFilesLastChangedAt().isBefore(before.lastSeen());
    versions.addFirst(
        new ConfigVersion(
            currentConfig,
            older ? before.lastSeen() : currentConfig.configFilesLastChangedAt(),
            at));
    newestIsCurrent = true;
  }

  /**
   * Records that pound.cfg is missing or invalid, so the configuration of a Pound that starts now
   * is unknown.
   */
  void onPoundConfigMissingOrInvalid() {
    newestIsCurrent = false;
  }

  /** Returns the configuration that the given Pound process loaded, or null if it is unknown. */
  @Nullable PoundFarm configLoadedBy(Peer peer) {
    if (peer.process().pid() == ProcessHandle.current().pid()) {
      return configLoadedByPoundSimulator(peer);
    }
    PeerProcess monitor = peer.process().findPoundParentProcess().orElse(null);
    LoadedConfig before = last;
    if (before != null && before.poundParentProcess().equals(monitor)) {
      return before.farm();
    }
    PoundFarm found =
        monitor == null
            ? null
            : cache
                .flatMap(copy -> copy.load(monitor))
                .map(this::preferOriginalConfigOverCachedCopy)
                .orElse(null);
    if (found == null) {
      boolean forked = monitor != null && !monitor.equals(peer.process());
      found = findConfigOnDiskAt(peer.configuredAtMs(), forked ? FORK_SLACK_MS : START_SLACK_MS);
      if (found != null && monitor != null && cache.isPresent()) {
        cache.get().save(monitor, found);
      }
    }
    last = found == null || monitor == null ? null : new LoadedConfig(monitor, found);
    return found;
  }

  /**
   * Replaces the cached copy of the configuration with an equivalent version that was read from
   * pound.cfg itself, so that messages show the path of pound.cfg instead of the cache file.
   * Returns the cached copy if no such version exists.
   */
  private PoundFarm preferOriginalConfigOverCachedCopy(PoundFarm cachedConfig) {
    return versions.stream()
        .map(ConfigVersion::farm)
        .filter(cachedConfig::hasSameStructure)
        .findFirst()
        .orElse(cachedConfig);
  }

  private @Nullable PoundFarm findConfigOnDiskAt(long timeMs, long toleranceMs) {
    boolean stillCurrent = newestIsCurrent;
    for (ConfigVersion text : versions) {
      if (text.wasOnDiskAt(timeMs, toleranceMs, stillCurrent)) {
        return text.farm();
      }
      stillCurrent = false;
    }
    return null;
  }

  /**
   * Returns the configuration that a Pound simulator inside this JVM loaded, as in the demo. The
   * current pound.cfg counts as loaded unless it was modified after the simulator read its
   * configuration. Returns null if the loaded configuration is unknown.
   */
  private @Nullable PoundFarm configLoadedByPoundSimulator(Peer peer) {
    ConfigVersion now = newestIsCurrent ? versions.peekFirst() : null;
    if (now == null) {
      return null;
    }
    long changedMs = now.farm().config().newestModification().toEpochMilli();
    return changedMs <= peer.configuredAtMs() + START_SLACK_MS ? now.farm() : null;
  }
}
