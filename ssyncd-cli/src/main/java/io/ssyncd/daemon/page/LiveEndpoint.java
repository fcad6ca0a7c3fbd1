package io.ssyncd.daemon.page;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpHandler;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.time.Duration;
import java.util.function.Supplier;

/**
 * Serves {@code /live}, which tells a container runtime whether the daemon needs a restart. It
 * ignores the quorum and the proxy, because a restart of the daemon would repair neither.
 */
public final class LiveEndpoint implements HttpHandler {
  /** The same limit as for systemd's watchdog. A shorter stall can be a slow disk. */
  private static final Duration MAX_STALL = Duration.ofSeconds(20);

  private final Supplier<Duration> stalled;

  /**
   * @param stalled supplies the time for which an essential thread has been stuck; must not block
   */
  public LiveEndpoint(Supplier<Duration> stalled) {
    this.stalled = stalled;
  }

  @Override
  public void handle(HttpExchange exchange) throws IOException {
    try (exchange) {
      Duration stall = stalled.get();
      boolean live = stall.compareTo(MAX_STALL) <= 0;
      StatusPage.respond(
          exchange,
          live ? HttpURLConnection.HTTP_OK : HttpURLConnection.HTTP_UNAVAILABLE,
          HttpResponseBody.of(
              "text/plain",
              live
                  ? "live\n"
                  : "The daemon has been stuck for " + stall.toSeconds() + " s. Restart it.\n"));
    }
  }
}
