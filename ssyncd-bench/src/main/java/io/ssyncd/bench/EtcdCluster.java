package io.ssyncd.bench;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.testkit.Host;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * A three-member etcd cluster with default settings, for comparison with ssyncd. A put is
 * acknowledged once it is on the disks of two members.
 */
final class EtcdCluster implements AutoCloseable {
  private static final int CLIENT_PORT = Host.PORT + 1;
  private static final int CONNECTIONS = 4;
  private static final int START_SECONDS = 60;
  private static final ObjectMapper JSON = new ObjectMapper();

  private final List<MeasuredProcess> processes = new ArrayList<>();
  private final List<Host> hosts = Host.createLoopbackHosts(3);
  private final Host leader;

  /** Starts the etcd members and waits until one is the leader. */
  EtcdCluster(Path directory) throws IOException, InterruptedException {
    Files.createDirectories(directory);
    List<String> peers = new ArrayList<>();
    for (int i = 0; i < hosts.size(); i++) {
      peers.add("e" + i + "=" + url(i, Host.PORT));
    }
    for (int i = 0; i < hosts.size(); i++) {
      processes.add(
          new MeasuredProcess(
              List.of(
                  "etcd",
                  "--name=e" + i,
                  "--data-dir=" + directory.resolve("e" + i),
                  "--listen-peer-urls=" + url(i, Host.PORT),
                  "--initial-advertise-peer-urls=" + url(i, Host.PORT),
                  "--listen-client-urls=" + url(i, CLIENT_PORT),
                  "--advertise-client-urls=" + url(i, CLIENT_PORT),
                  "--initial-cluster=" + String.join(",", peers)),
              directory.resolve("log" + i)));
    }
    try {
      leader = awaitLeader();
    } catch (IOException | InterruptedException | RuntimeException e) {
      close();
      throw e;
    }
  }

  private String url(int memberIndex, int port) {
    return "http://" + hosts.get(memberIndex).address() + ":" + port;
  }

  private Host awaitLeader() throws IOException, InterruptedException {
    HttpClient client = HttpClient.newHttpClient();
    long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(START_SECONDS);
    while (System.nanoTime() < deadline) {
      for (int i = 0; i < hosts.size(); i++) {
        processes.get(i).requireAlive();
        try {
          HttpRequest status =
              HttpRequest.newBuilder(URI.create(url(i, CLIENT_PORT) + "/v3/maintenance/status"))
                  .POST(HttpRequest.BodyPublishers.ofString("{}"))
                  .build();
          JsonNode response =
              JSON.readTree(client.send(status, HttpResponse.BodyHandlers.ofString()).body());
          String leaderId = response.path("leader").asText();
          if (!leaderId.isEmpty()
              && leaderId.equals(response.path("header").path("member_id").asText())) {
            return hosts.get(i);
          }
        } catch (java.net.ConnectException starting) {
          continue;
        }
      }
      TimeUnit.MILLISECONDS.sleep(50);
    }
    throw new IOException("no etcd leads after " + START_SECONDS + " s");
  }

  /**
   * Writes {@code count} new keys to the etcd leader and returns the rate in keys per second.
   *
   * @param clients the total number of concurrent requests over all connections
   */
  double measurePutRate(SessionKeyGenerator keys, int count, int clients) {
    long start = System.nanoTime();
    List<CompletableFuture<Void>> senders = new ArrayList<>();
    for (int i = 0; i < CONNECTIONS; i++) {
      int sender = i;
      CompletableFuture<Void> done = new CompletableFuture<>();
      senders.add(done);
      Thread thread =
          new Thread(
              () -> {
                try (EtcdPutClient puts =
                    new EtcdPutClient(new InetSocketAddress(leader.address(), CLIENT_PORT))) {
                  puts.putKeyRange(keys, sender, CONNECTIONS, count, clients / CONNECTIONS);
                  done.complete(null);
                } catch (IOException e) {
                  done.completeExceptionally(e);
                }
              },
              "etcd-client");
      thread.setDaemon(true);
      thread.start();
    }
    senders.forEach(CompletableFuture::join);
    return count * 1e9 / (System.nanoTime() - start);
  }

  @Override
  public void close() {
    processes.forEach(MeasuredProcess::close);
  }
}
