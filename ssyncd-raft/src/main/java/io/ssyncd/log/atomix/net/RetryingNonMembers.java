package io.ssyncd.log.atomix.net;

import java.net.InetAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Finds the hosts that are rejected as non-members, but reconnect as often as a member does. A port
 * scan or a monitoring check is too slow to count. Thread-safe.
 */
final class RetryingNonMembers {
  private static final int MIN_ATTEMPTS = 10;
  private static final int MAX_HOSTS = 64;

  /** Members probe each other twice a second. */
  private static final long MAX_GAP_NANOS = TimeUnit.MILLISECONDS.toNanos(1500);

  private record Attempts(long count, long lastNanos) {}

  private final Map<InetAddress, Attempts> byHost = new HashMap<>();

  synchronized void onRejected(@Nullable InetAddress host, long nowNanos) {
    forgetSilentHosts(nowNanos);
    if (host != null && (byHost.size() < MAX_HOSTS || byHost.containsKey(host))) {
      byHost.merge(
          host, new Attempts(1, nowNanos), (old, one) -> new Attempts(old.count + 1, nowNanos));
    }
  }

  synchronized List<String> addresses(long nowNanos) {
    forgetSilentHosts(nowNanos);
    return byHost.entrySet().stream()
        .filter(each -> each.getValue().count >= MIN_ATTEMPTS)
        .map(each -> each.getKey().getHostAddress())
        .sorted()
        .toList();
  }

  private void forgetSilentHosts(long nowNanos) {
    byHost.values().removeIf(attempts -> nowNanos - attempts.lastNanos > MAX_GAP_NANOS);
  }
}
