package io.ssyncd.system.haproxy;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExampleHaproxy;
import io.ssyncd.testkit.KeepalivedExample;
import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.awaitility.Awaitility;

/**
 * HTTP clients that reach three web servers through the VIP. Clients and servers share one network
 * namespace. A client is identified by its cookie, which a server sets in the first response.
 */
final class ShopClients implements AutoCloseable {
  private static final Pattern SERVER = Pattern.compile("(?i)\r\nserver: (\\S+)\r\n");
  private static final int PARALLEL_REQUESTS = 16;
  private static final int CONNECT_TIMEOUT_MILLIS = 100;
  private static final int READ_TIMEOUT_MILLIS = 3000;

  private final NetworkNamespace namespace;
  private final List<String> cookies;
  private final HttpServer servers;
  private final Random random = new Random(1);
  private final ExecutorService threads = Executors.newFixedThreadPool(PARALLEL_REQUESTS);

  /** One request of each client, which the client retries until a server responds. */
  record Visit(Map<String, Future<String>> responses) {
    /** Returns the responding server's address by cookie. */
    Map<String, String> awaitServers() throws Exception {
      Map<String, String> servers = new HashMap<>();
      for (Map.Entry<String, Future<String>> response : responses.entrySet()) {
        servers.put(response.getKey(), response.getValue().get());
      }
      return servers;
    }
  }

  ShopClients(NetworkNamespace namespace, List<String> cookies) throws Exception {
    this.namespace = namespace;
    this.cookies = new ArrayList<>(cookies);
    for (String address : ExampleHaproxy.SERVERS) {
      namespace.run("ip", "address", "add", address + "/24", "dev", "eth0");
    }
    servers = namespace.callInNamespace(() -> HttpServer.create(new InetSocketAddress(8080), 128));
    servers.createContext("/", ShopClients::respond);
    servers.start();
  }

  private static void respond(HttpExchange exchange) throws IOException {
    try (exchange) {
      String login = exchange.getRequestURI().getQuery();
      if (login != null) {
        exchange.getResponseHeaders().set("Set-Cookie", "SID=" + login);
      }
      exchange
          .getResponseHeaders()
          .set("Server", exchange.getLocalAddress().getAddress().getHostAddress());
      exchange.sendResponseHeaders(200, -1);
    }
  }

  /** Starts the first requests, which have no cookie. HAProxy learns it from the response. */
  Visit logIn() throws Exception {
    return startVisit("GET /login?COOKIE HTTP/1.0\r\n\r\n");
  }

  /** Starts a request with each cookie, without waiting for the responses. */
  Visit revisit() throws Exception {
    return startVisit("GET / HTTP/1.0\r\nCookie: SID=COOKIE\r\n\r\n");
  }

  private Visit startVisit(String request) throws Exception {
    // In a fixed order, round-robin could give every client its old server without any entries.
    Collections.shuffle(cookies, random);
    // A pool thread inherits the network namespace of the thread that submits its first task.
    return namespace.callInNamespace(
        () -> {
          Map<String, Future<String>> responses = new LinkedHashMap<>();
          for (String cookie : cookies) {
            responses.put(
                cookie, threads.submit(() -> sendUntilServed(request.replace("COOKIE", cookie))));
          }
          return new Visit(responses);
        });
  }

  private static String sendUntilServed(String request) {
    try {
      return send(request);
    } catch (IOException outage) {
      return Awaitility.await("a response through the VIP after " + outage)
          .pollInSameThread()
          .dontCatchUncaughtExceptions()
          .pollInterval(Duration.ofMillis(20))
          .atMost(DaemonCluster.TIMEOUT)
          .ignoreExceptionsInstanceOf(IOException.class)
          .until(() -> send(request), ExampleHaproxy.SERVERS::contains);
    }
  }

  private static String send(String request) throws IOException {
    try (Socket socket = new Socket()) {
      socket.setSoTimeout(READ_TIMEOUT_MILLIS);
      socket.connect(new InetSocketAddress(KeepalivedExample.VIP, 80), CONNECT_TIMEOUT_MILLIS);
      socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
      String response =
          new String(socket.getInputStream().readAllBytes(), StandardCharsets.US_ASCII);
      Matcher server = SERVER.matcher(response);
      if (!server.find()) {
        throw new IOException("No server responded: " + response);
      }
      return server.group(1);
    }
  }

  @Override
  public void close() {
    threads.shutdownNow();
    servers.stop(0);
  }
}
