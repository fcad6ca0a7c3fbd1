package io.ssyncd.daemon.settings.internal;

import com.google.common.net.InetAddresses;
import io.ssyncd.log.concurrent.Threads;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * Resolves a member's host name on a separate thread, so that a slow resolver delays configuration
 * checks by at most {@link #TIMEOUT}. Thread-safe.
 */
public final class HostNameResolver {
  /**
   * The maximum wait for a DNS lookup. The time is measured from the start of the lookup, so all
   * callers that wait for one lookup share one deadline.
   */
  public static final Duration TIMEOUT = Duration.ofSeconds(2);

  /**
   * The lookups in progress, by host name; at most one for each configured member. The JVM caches
   * finished lookups.
   */
  private static final Map<String, HostNameResolver> RUNNING = new ConcurrentHashMap<>();

  private final CompletableFuture<LookupResult> lookup = new CompletableFuture<>();
  private final CompletableFuture<LookupResult> result =
      lookup
          .copy()
          .completeOnTimeout(LookupResult.TIMED_OUT, TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);

  /**
   * The outcome of a DNS lookup.
   *
   * @param address the address that the host name resolves to; empty if the name is unknown or the
   *     lookup timed out
   */
  public record LookupResult(Optional<InetAddress> address, boolean timedOut) {
    private static final LookupResult TIMED_OUT =
        new LookupResult(Optional.empty(), /* timedOut= */ true);

    /** Returns whether the name is known to resolve to a loopback address. */
    public boolean isLoopback() {
      return address.filter(InetAddress::isLoopbackAddress).isPresent();
    }
  }

  private HostNameResolver() {}

  /** Starts to resolve a name or a literal address, or joins the lookup that is in progress. */
  public static HostNameResolver start(String host) {
    HostNameResolver fresh = new HostNameResolver();
    if (InetAddresses.isInetAddress(host)) {
      fresh.resolve(host);
      return fresh;
    }
    HostNameResolver running = RUNNING.putIfAbsent(host, fresh);
    if (running != null) {
      return running;
    }
    Threads.startDaemon("ssyncd-lookup", () -> fresh.resolve(host));
    return fresh;
  }

  private void resolve(String host) {
    try {
      lookup.complete(
          new LookupResult(Optional.of(InetAddress.getByName(host)), /* timedOut= */ false));
    } catch (UnknownHostException e) {
      lookup.complete(new LookupResult(Optional.empty(), /* timedOut= */ false));
    } catch (RuntimeException e) {
      lookup.completeExceptionally(e);
    } finally {
      RUNNING.remove(host);
    }
  }

  public LookupResult awaitResultOrTimeout() {
    return result.join();
  }

  LookupResult awaitWithoutTimeout() {
    return lookup.join();
  }
}
