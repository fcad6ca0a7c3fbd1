package io.ssyncd.daemon.page;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Decides when a stopping daemon may stop replicating: once every upstream balancer has withdrawn
 * this one, or once it is clear that none will.
 *
 * <p>While it stops, the daemon reports a lower rank. HAProxy compares the ranks, and states its
 * verdict and the checker's address in each request that it passes on. Requests without these
 * headers, such as keepalived's, never delay a stop. Times are monotonic and in nanoseconds.
 * Thread-safe.
 */
public final class UpstreamDrain {
  /** Stays below the 30 s after which Kubernetes and the container example kill the daemon. */
  public static final Duration MAX_TIME = Duration.ofSeconds(25);

  /** The default of HAProxy's {@code fall} and of Kubernetes's {@code failureThreshold}. */
  static final int REFUSALS = 3;

  /**
   * One address can run several checks, whose refusals cannot be told apart. In this time, each of
   * them fails with HAProxy's defaults.
   */
  static final Duration MIN_REFUSAL_TIME = Duration.ofSeconds(6);

  /** Lets the checker act on the last refusal, and lets the requests in flight end. */
  static final Duration LAST_REQUESTS = Duration.ofMillis(500);

  /** HAProxy reports a better balancer at least twice a second, if it knows one. */
  static final Duration VERDICT_TIME = Duration.ofSeconds(2);

  static final int MAX_CHECKERS = 256;

  private static final class Checker {
    long lastNanos;

    /** Zero after the first check. */
    long intervalNanos;

    int refusals;

    /** When the checker will have withdrawn this balancer, provided that it is refused enough. */
    long withdrawnNanos;

    /** A checker that has missed a check has left. */
    boolean sendsClients(long nowNanos) {
      boolean checking =
          intervalNanos < MAX_TIME.toNanos()
              && nowNanos - lastNanos < intervalNanos + VERDICT_TIME.toNanos();
      return checking && (refusals < REFUSALS || nowNanos - withdrawnNanos < 0);
    }
  }

  /** The least recently seen checker comes first. */
  private final Map<String, Checker> checkers = new LinkedHashMap<>();

  private boolean stopping;
  private long stopNanos;
  private long outrankedNanos;

  /**
   * @param verdict the header {@code ssyncd-verdict}
   * @param address the header {@code ssyncd-checker}
   */
  synchronized void onCheck(@Nullable String verdict, @Nullable String address, long nowNanos) {
    boolean refused = "withdrawn".equals(verdict);
    if (refused || "outranked".equals(verdict)) {
      outrankedNanos = nowNanos;
    }
    if (address == null) {
      return;
    }
    Checker checker = checkers.remove(address);
    if (checker == null) {
      checker = new Checker();
    } else {
      // One address can have several checks, so a short gap must not replace a longer one at once.
      checker.intervalNanos =
          Math.max(nowNanos - checker.lastNanos, checker.intervalNanos - checker.intervalNanos / 8);
    }
    checker.lastNanos = nowNanos;
    if (!refused) {
      checker.refusals = 0;
    } else if (checker.refusals < REFUSALS) {
      long remainingNanos =
          checker.refusals++ == 0 ? MIN_REFUSAL_TIME.toNanos() : checker.withdrawnNanos - nowNanos;
      checker.withdrawnNanos = nowNanos + Math.max(remainingNanos, LAST_REQUESTS.toNanos());
    }
    checkers.put(address, checker);
    if (checkers.size() > MAX_CHECKERS) {
      checkers.remove(checkers.keySet().iterator().next());
    }
  }

  public synchronized void begin(long nowNanos) {
    stopping = true;
    stopNanos = nowNanos;
    outrankedNanos = nowNanos;
  }

  synchronized boolean hasBegun() {
    return stopping;
  }

  /** Call after {@link #begin}. */
  public synchronized boolean isOver(long nowNanos) {
    return nowNanos - stopNanos >= MAX_TIME.toNanos()
        || nowNanos - outrankedNanos >= VERDICT_TIME.toNanos()
        || checkers.values().stream().noneMatch(checker -> checker.sendsClients(nowNanos));
  }
}
