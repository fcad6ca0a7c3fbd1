package io.ssyncd.bench;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.testkit.DaemonCluster;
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
import java.util.function.IntFunction;
import java.util.stream.IntStream;

/**
 * A three-member etcd cluster with default settings, for comparison with ssyncd. A put is
 * acknowledged once it is on the disks of two members.
 */
final class EtcdCluster implements MeasuredCluster {
  private static final int CLIENT_PORT = Host.PORT + 1;
  private static final int CONNECTIONS = 4;

  /** More concurrent puts do not increase etcd's throughput. */
  private static final int CONCURRENT_PUTS = 1024;

  private static final int START_SECONDS = 60;
  private static final ObjectMapper JSON = new ObjectMapper();

  private final List<MeasuredProcess> processes = new ArrayList<>();
  private final List<Host> hosts = Host.createLoopbackHosts(3);
  private final HttpClient client = HttpClient.newHttpClient();
  private final Host leader;
  private final long term;
  private long putCount;

  EtcdCluster(Path directory) throws IOException, InterruptedException {
    this(directory, /* peerTls= */ false);
  }

  /** Starts the etcd members and waits until one is the leader. Clients never use TLS. */
  EtcdCluster(Path directory, boolean peerTls) throws IOException, InterruptedException {
    Files.createDirectories(directory);
    List<String> peers = new ArrayList<>();
    for (int i = 0; i < hosts.size(); i++) {
      peers.add("e" + i + "=" + peerUrl(i, peerTls));
    }
    for (int i = 0; i < hosts.size(); i++) {
      processes.add(
          new MeasuredProcess(
              List.of(
                  "etcd",
                  "--name=e" + i,
                  "--peer-auto-tls=" + peerTls,
                  "--data-dir=" + directory.resolve("e" + i),
                  "--listen-peer-urls=" + peerUrl(i, peerTls),
                  "--initial-advertise-peer-urls=" + peerUrl(i, peerTls),
                  "--listen-client-urls=" + clientUrl(i),
                  "--advertise-client-urls=" + clientUrl(i),
                  "--initial-cluster=" + String.join(",", peers)),
              directory.resolve("log" + i)));
    }
    try {
      leader = awaitLeader();
      term = readStatus(hosts.indexOf(leader)).required("raftTerm").asLong();
    } catch (IOException | InterruptedException | RuntimeException e) {
      close();
      throw e;
    }
  }

  private String peerUrl(int memberIndex, boolean tls) {
    return (tls ? "https://" : "http://") + hosts.get(memberIndex).address() + ":" + Host.PORT;
  }

  private String clientUrl(int memberIndex) {
    return "http://" + hosts.get(memberIndex).address() + ":" + CLIENT_PORT;
  }

  private Host awaitLeader() throws IOException, InterruptedException {
    long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(START_SECONDS);
    while (System.nanoTime() < deadline) {
      for (int i = 0; i < hosts.size(); i++) {
        processes.get(i).requireAlive();
        try {
          JsonNode response = readStatus(i);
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

  private JsonNode readStatus(int memberIndex) throws IOException, InterruptedException {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create(clientUrl(memberIndex) + "/v3/maintenance/status"))
            .POST(HttpRequest.BodyPublishers.ofString("{}"))
            .build();
    return JSON.readTree(client.send(request, HttpResponse.BodyHandlers.ofString()).body());
  }

  /** Connects to the leader or to a follower. {@link #verify} does not expect these puts. */
  EtcdClient connect(boolean toLeader) throws IOException {
    Host host = hosts.get((hosts.indexOf(leader) + (toLeader ? 0 : 1)) % hosts.size());
    return new EtcdClient(new InetSocketAddress(host.address(), CLIENT_PORT));
  }

  @Override
  public List<Long> memberPids() {
    int first = hosts.indexOf(leader);
    return IntStream.range(first, first + hosts.size())
        .mapToObj(i -> processes.get(i % hosts.size()).pid())
        .toList();
  }

  @Override
  public void createRecords(SessionKeyGenerator keys, int count) {
    createRecords(keys, count, CONCURRENT_PUTS);
  }

  void createRecords(SessionKeyGenerator keys, int count, int inFlight) {
    callConcurrently(/* onLeader= */ true, i -> EtcdRequest.put(keys.key(i)), count, inFlight);
    putCount += count;
  }

  /** Spreads numbered requests over several connections to one member, and awaits the responses. */
  void callConcurrently(
      boolean onLeader, IntFunction<EtcdRequest> requests, int count, int inFlight) {
    List<CompletableFuture<Void>> senders = new ArrayList<>();
    for (int i = 0; i < CONNECTIONS; i++) {
      int sender = i;
      CompletableFuture<Void> done = new CompletableFuture<>();
      senders.add(done);
      Thread thread =
          new Thread(
              () -> {
                try (EtcdClient connection = connect(onLeader)) {
                  connection.callRange(
                      requests, sender, CONNECTIONS, count, inFlight / CONNECTIONS);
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
  }

  @Override
  public void createRecordsAtRate(SessionKeyGenerator keys, int perSecond, int seconds)
      throws IOException, InterruptedException {
    try (EtcdClient puts = new EtcdClient(new InetSocketAddress(leader.address(), CLIENT_PORT))) {
      puts.putOnSchedule(keys, perSecond * seconds, Schedule.perSecond(perSecond));
    }
    putCount += (long) perSecond * seconds;
  }

  @Override
  public void verify() throws IOException, InterruptedException {
    long deadline = System.nanoTime() + DaemonCluster.TIMEOUT.toNanos();
    for (int i = 0; i < hosts.size(); i++) {
      // The revision starts at 1, and each put increments it.
      while (readStatus(i).at("/header/revision").asLong() != 1 + putCount) {
        if (System.nanoTime() - deadline > 0) {
          throw new IOException("etcd has not applied " + putCount + " puts: " + readStatus(i));
        }
        TimeUnit.MILLISECONDS.sleep(50);
      }
    }
    requireNoElection();
  }

  /** Throws if the member that {@link #connect} takes for the leader may have lost that role. */
  void requireNoElection() throws IOException, InterruptedException {
    for (int i = 0; i < hosts.size(); i++) {
      if (readStatus(i).required("raftTerm").asLong() != term) {
        throw new IOException("etcd has left term " + term + ", so the results are invalid.");
      }
    }
  }

  @Override
  public void close() {
    processes.forEach(MeasuredProcess::close);
  }
}
