package io.ssyncd.bench;

import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.SimulatorSessionType;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.FarmConfigChangeTestCase;
import io.ssyncd.testkit.PoundHttpClient;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.IntStream;

/**
 * The HTTP clients of all farms in {@link PoundDrill}, the failover test with real Pound processes.
 * Tracks the backend that each client reached last.
 */
final class FailoverTestClients {
  static final int CLIENTS_PER_SERVICE = 100;

  private static final int FIRST_HOST = 101;
  private static final int CONCURRENT_REQUESTS = 16;

  private final Map<Client, String> first = new LinkedHashMap<>();
  private final Map<Client, String> reached = new LinkedHashMap<>();

  /**
   * One test client of one Pound service.
   *
   * @param change the client's test case, which consists of a Pound farm and an edit of its
   *     pound.cfg
   * @param key the session key in the client's requests, or the client's address if the service
   *     tracks sessions by IP address
   */
  record Client(FarmConfigChangeTestCase change, Farm.SimulatedService service, String key) {
    private int listenerPort() {
      return change.before().listeners().get(0).port();
    }

    private String fetchBackendName(String balancer) throws IOException {
      byte[] bytes = key.getBytes(StandardCharsets.ISO_8859_1);
      InetSocketAddress at = new InetSocketAddress(balancer, listenerPort());
      String response =
          PoundHttpClient.sendRequestAndReadResponse(at, service, service.path(), bytes);
      boolean served = response.startsWith("HTTP/1.0 200") || response.startsWith("HTTP/1.1 200");
      return served
          ? response.substring(response.indexOf("\r\n\r\n") + 4).strip()
          : "nobody (" + response.lines().findFirst().orElse("no answer") + ")";
    }
  }

  /** A client that reached a different backend although its previous backend still exists. */
  record ReassignedClient(Client client, String previousBackend, String newBackend) {}

  FailoverTestClients(List<FarmConfigChangeTestCase> changes) {
    for (FarmConfigChangeTestCase change : changes) {
      List<Farm.SimulatedService> services =
          new ArrayList<>(change.before().listeners().get(0).services());
      services.addAll(change.before().globalServices());
      for (Farm.SimulatedService service : services) {
        for (int i = 0; i < CLIENTS_PER_SERVICE; i++) {
          reached.put(new Client(change, service, sessionKeyForClient(service.type(), i)), "");
        }
      }
    }
  }

  static List<String> clientSourceAddresses() {
    return IntStream.range(0, CLIENTS_PER_SERVICE)
        .mapToObj(i -> sessionKeyForClient(SimulatorSessionType.IP, i))
        .toList();
  }

  private static String sessionKeyForClient(SimulatorSessionType type, int clientIndex) {
    return PoundHttpClient.sessionKey(
        type, "client" + clientIndex, BalancerNetwork.PREFIX + (FIRST_HOST + clientIndex));
  }

  /**
   * Returns how many sessions the test case's Pound farm holds after every client has sent a
   * request.
   */
  static int expectedSessionCount(FarmConfigChangeTestCase testCase) {
    return CLIENTS_PER_SERVICE * testCase.before().listeners().get(0).services().size();
  }

  long clientCount(FarmConfigChangeTestCase testCase) {
    return reached.keySet().stream().filter(client -> client.change().equals(testCase)).count();
  }

  /**
   * Returns how many clients may change backends without failing the test case. These are the
   * clients whose original backend no longer exists after the test case has edited pound.cfg.
   */
  long countClientsWhoseBackendIsGone(FarmConfigChangeTestCase testCase) {
    return first.entrySet().stream()
        .filter(one -> one.getKey().change().equals(testCase))
        .filter(
            one ->
                !testCase.backendExistsAfterChange(one.getKey().service().path(), one.getValue()))
        .count();
  }

  /**
   * Sends one request to the balancer from each client of the given test cases. Each test case has
   * its own Pound farm.
   *
   * @return the clients that reached a different backend although their previous backend still
   *     exists
   */
  List<ReassignedClient> probeForReassignedClients(
      String balancerAddress, List<FarmConfigChangeTestCase> testCases)
      throws InterruptedException {
    ExecutorService threads = Executors.newFixedThreadPool(CONCURRENT_REQUESTS);
    try {
      Map<Client, Future<String>> responses = new LinkedHashMap<>();
      for (Client client : reached.keySet()) {
        if (testCases.contains(client.change())) {
          responses.put(client, threads.submit(() -> client.fetchBackendName(balancerAddress)));
        }
      }
      List<ReassignedClient> moved = new ArrayList<>();
      for (Map.Entry<Client, Future<String>> response : responses.entrySet()) {
        Client client = response.getKey();
        String now = response.getValue().get();
        first.putIfAbsent(client, now);
        String previousBackend = String.valueOf(reached.put(client, now));
        if (!previousBackend.equals(now)
            && client.change().backendExistsAfterChange(client.service().path(), previousBackend)) {
          moved.add(new ReassignedClient(client, previousBackend, now));
        }
      }
      return moved;
    } catch (ExecutionException e) {
      throw new IllegalStateException(
          "a client of " + balancerAddress + " got no answer", e.getCause());
    } finally {
      threads.shutdownNow();
    }
  }
}
