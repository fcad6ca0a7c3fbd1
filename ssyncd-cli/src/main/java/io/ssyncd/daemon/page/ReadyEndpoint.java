package io.ssyncd.daemon.page;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpHandler;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/**
 * Serves {@code /ready}, which tells an upstream load balancer or keepalived whether to send
 * clients here. The body omits the reason, because it may be passed on to other networks.
 */
public final class ReadyEndpoint implements HttpHandler {
  private final Supplier<Optional<String>> withdrawalReason;
  private final BooleanSupplier hasQuorum;
  private final HttpHandler otherPaths;

  public ReadyEndpoint(
      Supplier<Optional<String>> withdrawalReason,
      BooleanSupplier hasQuorum,
      HttpHandler otherPaths) {
    this.withdrawalReason = withdrawalReason;
    this.hasQuorum = hasQuorum;
    this.otherPaths = otherPaths;
  }

  @Override
  public void handle(HttpExchange exchange) throws IOException {
    String path = exchange.getRequestURI().getPath();
    if (!path.equals("/ready") && !path.equals("/ready/")) {
      otherPaths.handle(exchange);
      return;
    }
    try (exchange) {
      boolean needsQuorum = "quorum".equals(exchange.getRequestURI().getQuery());
      boolean ready =
          withdrawalReason.get().isEmpty() && (!needsQuorum || hasQuorum.getAsBoolean());
      StatusPage.respond(
          exchange,
          ready ? HttpURLConnection.HTTP_OK : HttpURLConnection.HTTP_UNAVAILABLE,
          HttpResponseBody.of("text/plain", ready ? "ready\n" : "not ready\n"));
    }
  }
}
