package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.override.RuntimeState.Relevance;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Decides which overrides apply to the servers of one HAProxy process, and ends those that would
 * empty a backend. Not thread-safe.
 */
final class ServerReviewer {
  private final String self;

  /** Whether there was neither a state file nor a previous process, until the first review. */
  private boolean historyLost;

  private long nextReviewMs;

  /** The keys whose overrides are not current, or null before the first review. */
  private @Nullable Map<OpaqueKey, Relevance> relevances;

  /**
   * @param self this member's name
   */
  ServerReviewer(String self) {
    this.self = self;
  }

  void onHistoryLost() {
    historyLost = true;
  }

  /** Returns whether a review must be repeated although nothing has changed. */
  boolean isDue(long nowMs) {
    return nowMs >= nextReviewMs;
  }

  void review(Collection<ServerSetting> settings, RuntimeState.Overrides overrides, long nowMs) {
    Set<Scope> newlyHeld = new HashSet<>();
    for (ServerSetting setting : settings) {
      boolean wasHeld = relevances == null || setting.isHeld();
      setting.review(
          setting.key().isEmpty() ? null : overrides.find(setting.backend, setting.key()),
          self,
          historyLost,
          nowMs);
      if (!wasHeld && setting.isHeld()) {
        newlyHeld.add(setting.backend);
      }
    }
    if (relevances == null) {
      settings.stream()
          .collect(Collectors.groupingBy(each -> each.backend))
          .values()
          .forEach(ServerReviewer::keepLastServers);
    }

    settings.stream()
        .filter(ServerSetting::isNormallyInService)
        .collect(Collectors.groupingBy(each -> each.backend))
        .forEach(
            (scope, backend) -> releaseReplacedServers(backend, newlyHeld.contains(scope), nowMs));
    Map<OpaqueKey, Relevance> found = new HashMap<>();
    nextReviewMs = Long.MAX_VALUE;
    for (ServerSetting setting : settings) {
      nextReviewMs = Math.min(nextReviewMs, setting.nextReviewMs());
      if (setting.relevance() != Relevance.CURRENT) {
        found.put(OverrideRecord.recordKey(setting.backend, setting.key()), setting.relevance());
      }
    }
    historyLost = false;
    relevances = found;
  }

  /**
   * A process that started while the daemon was down has no overrides, so a command that ends one
   * leaves no trace there. If the operator has gone on to disable the other servers, restoring it
   * would empty the backend.
   */
  private static void keepLastServers(List<ServerSetting> backend) {
    Collection<List<ServerSetting>> servers =
        backend.stream().collect(Collectors.groupingBy(ServerSetting::fullName)).values();
    if (backend.stream().anyMatch(each -> each.wasChangedBeforeFirstRead() && each.excludesServer())
        && servers.stream()
            .allMatch(server -> server.stream().anyMatch(ServerSetting::willExcludeServer))) {
      servers.stream()
          .filter(server -> server.stream().noneMatch(ServerSetting::excludesServer))
          .flatMap(List::stream)
          .forEach(ServerSetting::keepInService);
    }
  }

  /**
   * A script that replaces all servers on one balancer before it turns to the next would empty the
   * backend on the others. So if a further hold leaves fewer than half of the servers, those that
   * are replaced elsewhere return to service. They also return if only one server is left, because
   * the script may disable that one first when it arrives.
   */
  private static void releaseReplacedServers(
      List<ServerSetting> backend, boolean furtherHold, long nowMs) {
    // The longer period allows for a script that came here before it went to the hold's balancer.
    boolean visited =
        backend.stream()
            .anyMatch(
                each -> each.mayHaveBeenAddedSince(nowMs - 2 * ServerInstance.NEXT_SERVER_MS));
    long held = backend.stream().filter(ServerSetting::isHeld).count();
    if ((furtherHold && 2 * held > backend.size())
        || (backend.size() - held <= (visited ? 0 : 1)
            && backend.stream().anyMatch(ServerSetting::isHeldAfterAddition))) {
      backend.forEach(each -> each.releaseIfReplacedAtOrigin(held == backend.size(), visited));
    }
  }

  /** Returns the result of the last review. */
  Relevance relevanceOf(OverrideRecord override) {
    return Objects.requireNonNull(relevances)
        .getOrDefault(
            OverrideRecord.recordKey(override.scope(), override.key()), Relevance.CURRENT);
  }
}
