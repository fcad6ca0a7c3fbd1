package io.ssyncd.testkit.mishap.active;

import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Sends about 100 requests a second to random balancers. Each second, about five new clients log in
 * and five send their first requests to all balancers at once. A third of the clients never return,
 * so no later request can repair their entries. One response in ten is slow. Thread-safe.
 */
final class ActiveClients implements AutoCloseable {
  /** The network of the source addresses. */
  static final String NETWORK = "10.214.0.0/16";

  /** Keeps each address far below the example's limit of 100 requests in 10 s. */
  private static final int SOURCES_PER_PERIOD = 40;

  private static final int THREADS = 96;
  private static final int RECENT_CLIENTS = 20;
  private static final int CONNECT_TIMEOUT_MS = 200;
  private static final int RESPONSE_TIMEOUT_MS = 10_000;

  /** Older clients are forgotten, before their entries expire. */
  private static final Duration LIFETIME = Duration.ofMinutes(20);

  private static final Pattern RESPONSE =
      Pattern.compile("(?s)^HTTP/1\\.. (\\d+)(?:.*\r\nbackend: (\\S+))?");

  /**
   * A finished request.
   *
   * @param result the server's name, the status if no server responded, or the error
   */
  record Exchange(Instant start, Instant end, String client, ActiveBalancer via, String result) {
    boolean reachedServer() {
      return result.startsWith("web");
    }
  }

  /** The requests of one period, whose source addresses no adjacent period uses. */
  static final class Counts {
    private final int period;
    private final Map<String, Integer> sent = new HashMap<>();
    private final Map<String, Integer> served = new HashMap<>();

    private Counts(int period) {
      this.period = period;
    }

    /** Returns how many requests each address has written to a connection. */
    synchronized Map<String, Integer> sent() {
      return Map.copyOf(sent);
    }

    /** Returns how many requests of the address reached a server, so HAProxy has counted them. */
    synchronized int served(String source) {
      return served.getOrDefault(source, 0);
    }

    private synchronized void onSent(String source) {
      sent.merge(source, 1, Integer::sum);
    }

    private synchronized void onServed(String source) {
      served.merge(source, 1, Integer::sum);
    }
  }

  private record Client(String cookie, boolean returns, Instant created) {}

  private final List<ActiveBalancer> balancers;
  private final Random random;
  private final ScheduledThreadPoolExecutor threads = new ScheduledThreadPoolExecutor(THREADS + 1);

  /** Limits the open requests to each balancer, so that a hold cannot stop the other traffic. */
  private final Map<ActiveBalancer, Semaphore> slots = new HashMap<>();

  private final List<Client> clients = new ArrayList<>();
  private final List<Exchange> exchanges = new ArrayList<>();
  private Counts counts = new Counts(0);
  private int clientsCreated;

  ActiveClients(NetworkNamespace host, List<ActiveBalancer> balancers, long seed)
      throws IOException, InterruptedException {
    this.balancers = balancers;
    this.random = new Random(seed);
    balancers.forEach(each -> slots.put(each, new Semaphore(THREADS / balancers.size())));
    // A thread inherits the network namespace of its creator.
    Integer unused = host.callInNamespace(threads::prestartAllCoreThreads);
  }

  void start() {
    var unused = threads.scheduleWithFixedDelay(this::sendNext, 0, 10, TimeUnit.MILLISECONDS);
  }

  private synchronized void sendNext() {
    ActiveBalancer balancer = balancers.get(random.nextInt(balancers.size()));
    int choice = random.nextInt(20);
    if (choice == 0 || clients.isEmpty()) {
      send(balancer, createClient(), "Login: ");
    } else if (choice == 1) {
      String cookie = createClient();
      balancers.forEach(each -> send(each, cookie, "Cookie: SID="));
    } else {
      int range = random.nextBoolean() ? Math.min(RECENT_CLIENTS, clients.size()) : clients.size();
      Client client = clients.get(clients.size() - 1 - random.nextInt(range));
      if (client.returns()) {
        send(balancer, client.cookie(), "Cookie: SID=");
      }
    }
  }

  private String createClient() {
    String cookie = "client" + ++clientsCreated;
    clients.add(new Client(cookie, random.nextInt(3) > 0, Instant.now()));
    return cookie;
  }

  private void send(ActiveBalancer balancer, String cookie, String headerPrefix) {
    Counts period = counts;
    String source = "10.214.%d.%d".formatted(period.period, 1 + random.nextInt(SOURCES_PER_PERIOD));
    int delayMs = random.nextInt(10) == 0 ? 100 + random.nextInt(700) : 0;
    String request =
        "GET / HTTP/1.0\r\n%s%s\r\nDelay: %d\r\n\r\n".formatted(headerPrefix, cookie, delayMs);
    Semaphore free = Objects.requireNonNull(slots.get(balancer));
    if (free.tryAcquire()) {
      threads.execute(
          () -> {
            Instant start = Instant.now();
            String result = exchange(balancer, source, request, period);
            free.release();
            add(new Exchange(start, Instant.now(), cookie, balancer, result));
          });
    }
  }

  private static String exchange(ActiveBalancer to, String source, String request, Counts period) {
    try (Socket socket = new Socket()) {
      socket.bind(new InetSocketAddress(source, 0));
      socket.connect(new InetSocketAddress(to.address(), 80), CONNECT_TIMEOUT_MS);
      socket.setSoTimeout(RESPONSE_TIMEOUT_MS);
      period.onSent(source);
      socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
      Matcher response =
          RESPONSE.matcher(
              new String(socket.getInputStream().readAllBytes(), StandardCharsets.US_ASCII));
      if (!response.find()) {
        return "no response";
      }
      if (response.group(2) == null) {
        return response.group(1);
      }
      period.onServed(source);
      return response.group(2);
    } catch (IOException e) {
      return e.toString();
    }
  }

  private synchronized void add(Exchange exchange) {
    exchanges.add(exchange);
  }

  /** Returns the cookies of all clients that have appeared so far. */
  synchronized List<String> cookies() {
    Instant oldest = Instant.now().minus(LIFETIME);
    clients.removeIf(client -> client.created().isBefore(oldest));
    return clients.stream().map(Client::cookie).toList();
  }

  /** Returns the requests that have finished since the last call. */
  synchronized List<Exchange> takeExchanges() {
    List<Exchange> finished = List.copyOf(exchanges);
    exchanges.clear();
    return finished;
  }

  /**
   * Switches to other source addresses, so that the counters of the previous ones come to rest
   * while the traffic continues. Returns the counts of the previous ones.
   */
  synchronized Counts endCountingPeriod() {
    Counts ended = counts;
    counts = new Counts((ended.period + 1) % 256);
    return ended;
  }

  @Override
  public void close() {
    threads.shutdownNow();
  }
}
