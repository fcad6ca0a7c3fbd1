package io.ssyncd.daemon.page;

import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpHandler;
import io.ssyncd.node.peer.ServingRank;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/**
 * Serves {@code /ready}, which tells an upstream load balancer or keepalived whether to send
 * clients here. The body omits the reason, because it may be passed on to other networks.
 *
 * <p>The status is 503 only if no kind of checker should send clients. The header {@code
 * ssyncd-rank} gives the finer {@link ServingRank}, which HAProxy compares with the other
 * balancers'. A stopping daemon lowers only the rank, because a 503 would also move a VIP.
 */
public final class ReadyEndpoint implements HttpHandler {
  /** The local balancer's state. The suppliers must not block. */
  public record Balancer(
      Supplier<Optional<String>> withdrawalReason,
      Supplier<ServingRank> rank,
      UpstreamDrain drain) {}

  private final Balancer balancer;
  private final BooleanSupplier hasQuorum;

  public ReadyEndpoint(Balancer balancer, BooleanSupplier hasQuorum) {
    this.balancer = balancer;
    this.hasQuorum = hasQuorum;
  }

  @Override
  public void handle(HttpExchange exchange) throws IOException {
    try (exchange) {
      Headers request = exchange.getRequestHeaders();
      UpstreamDrain drain = balancer.drain();
      drain.onCheck(
          request.getFirst("ssyncd-verdict"),
          request.getFirst("ssyncd-checker"),
          System.nanoTime());
      ServingRank rank = balancer.rank().get();
      if (rank == ServingRank.CURRENT && drain.hasBegun()) {
        rank = ServingRank.STALE;
        exchange.getResponseHeaders().set("ssyncd-draining", "1");
      }
      exchange.getResponseHeaders().set("ssyncd-rank", Integer.toString(rank.number()));
      boolean needsQuorum = "quorum".equals(exchange.getRequestURI().getQuery());
      boolean ready =
          balancer.withdrawalReason().get().isEmpty() && (!needsQuorum || hasQuorum.getAsBoolean());
      StatusPage.respond(
          exchange,
          ready ? HttpURLConnection.HTTP_OK : HttpURLConnection.HTTP_UNAVAILABLE,
          HttpResponseBody.of("text/plain", ready ? "ready\n" : "not ready\n"));
    }
  }
}
