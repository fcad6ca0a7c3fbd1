package io.ssyncd.source.pair;

import io.ssyncd.node.internal.HostClock;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.source.pound.FarmConfig;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/** Decides which of the legacy master's Pound sessions must be replicated. Not thread-safe. */
final class PoundSessionImporter {
  /** The legacy master sends only the low byte of each listener, service and backend ID. */
  private static final int ID_VALUES = 256;

  private final LegacySessionKeyConverter keyMapper;
  private final ImportOptions options;
  private final HostClock clock;
  private final Map<String, Optional<FarmConfig>> farms = new HashMap<>();
  final ImportCounters counters = new ImportCounters();
  private long lagMs = Long.MAX_VALUE;

  private final Map<HttpKey, Long> masterLastAccessMs = new HashMap<>();

  PoundSessionImporter(
      LegacySessionKeyConverter keyMapper, ImportOptions options, HostClock clock) {
    this.keyMapper = keyMapper;
    this.options = options;
    this.clock = clock;
  }

  /**
   * Returns the session to replicate, or null if the frame is skipped. This method counts skipped
   * frames, and the caller counts added and updated sessions.
   */
  @Nullable HttpSession convertToSessionOrNull(PairFrame.Session frame, boolean isLiveUpdate) {
    HttpSession session = frame.session();
    long now = clock.millis();
    if (isLiveUpdate) {
      lagMs = Math.min(lagMs, now - session.lastAccessMs());
    }
    FarmConfig config = farmConfig(session.key().farm());
    if (config != null && hasAmbiguousIds(session, config)) {
      counters.countRefusal("ambiguous-id");
      return null;
    }
    if (masterLastAccessMs.size() < LegacyFrameImporter.MAX_TRACKED
        || masterLastAccessMs.containsKey(session.key())) {
      masterLastAccessMs.put(session.key(), session.lastAccessMs());
    }
    long ttlMs = configuredSessionTtlMsOrZero(session.key());
    if (isExpired(session, ttlMs, now)) {
      counters.expired++;
      return null;
    }
    HttpSession labelled = keyMapper.toReplicatedSession(session);
    return keyMapper.findReplicatedRecord(session.key()) instanceof HttpSession known
        ? selectSessionToReplicate(labelled, known, ttlMs)
        : labelled;
  }

  private @Nullable HttpSession selectSessionToReplicate(
      HttpSession importedSession, HttpSession replicatedSession, long ttlMs) {
    long newer = importedSession.lastAccessMs() - replicatedSession.lastAccessMs();
    if (importedSession.equals(replicatedSession)) {
      counters.unchanged++;
      return null;
    }
    if (newer < 0) {
      counters.older++;
      return null;
    }
    boolean moved =
        importedSession.backend() != replicatedSession.backend()
            || !importedSession.address().equals(replicatedSession.address());
    if (!moved && newer < options.thinning().intervalMs(ttlMs)) {
      counters.thinned++;
      return null;
    }
    return importedSession;
  }

  /**
   * Returns the session's last access according to the legacy master, or empty if the session is
   * not tracked.
   */
  OptionalLong lastAccessOnMasterMs(HttpKey key) {
    Long lastAccessMs = masterLastAccessMs.get(key);
    return lastAccessMs == null ? OptionalLong.empty() : OptionalLong.of(lastAccessMs);
  }

  void forgetLastAccessTime(HttpKey key) {
    masterLastAccessMs.remove(key);
  }

  /**
   * Returns whether the replicated session has exceeded its TTL, so that its deletion is a normal
   * expiry.
   */
  boolean hasReplicatedSessionExpired(HttpKey key) {
    return keyMapper.findReplicatedRecord(key) instanceof HttpSession known
        && isExpired(known, configuredSessionTtlMsOrZero(key), clock.millis());
  }

  private boolean isExpired(HttpSession session, long ttlMs, long nowMs) {
    return ttlMs > 0
        && session.lastAccessMs() / 1000 + ttlMs / 1000 < nowMs / 1000
        && !clock.wasSetForwardWithin(ttlMs);
  }

  /**
   * Returns whether the session's listener, service or backend ID is ambiguous. The legacy master
   * sends only the low byte of each ID. An ID is therefore ambiguous if the farm has more than 256
   * listeners, the listener more than 256 services, or the service more than 256 backends.
   */
  private static boolean hasAmbiguousIds(HttpSession session, FarmConfig config) {
    if (config.listeners().size() > ID_VALUES) {
      return true;
    }
    long listener = session.key().listener();
    if (listener >= config.listeners().size()) {
      return false;
    }
    FarmConfig.Listener of = config.listeners().get((int) listener);
    FarmConfig.Service service = config.service(session.key());
    return of.services().size() > ID_VALUES
        || service != null && service.backends().size() > ID_VALUES;
  }

  private long configuredSessionTtlMsOrZero(HttpKey key) {
    FarmConfig config = farmConfig(key.farm());
    return config == null ? 0 : config.ttl(key).map(ttl -> ttl.toMillis()).orElse(0L);
  }

  private @Nullable FarmConfig farmConfig(String farmName) {
    if (!farms.containsKey(farmName) && farms.size() >= MAX_CACHED_FARMS) {
      farms.clear();
    }
    return farms.computeIfAbsent(farmName, options.farms()).orElse(null);
  }

  private static final int MAX_CACHED_FARMS = 1024;

  /**
   * Estimates how far the legacy master's clock is behind this host's, in milliseconds. The result
   * is the smallest difference between the arrival time of a live session update and its timestamp.
   * Empty before the first live update.
   */
  OptionalLong estimatedLegacyMasterClockLagMs() {
    return lagMs == Long.MAX_VALUE ? OptionalLong.empty() : OptionalLong.of(lagMs);
  }
}
