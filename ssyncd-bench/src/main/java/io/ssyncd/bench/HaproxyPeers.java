package io.ssyncd.bench;

import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.Host;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.SocketException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Three HAProxy peers that replicate one stick table, in memory and without a quorum, for
 * comparison with ssyncd.
 *
 * <p>HTTP requests create the entries through {@code http-request track-sc}, with one key per
 * request, and HAProxy responds without a backend. That is faster than {@code set table} on the
 * runtime socket.
 */
final class HaproxyPeers implements MeasuredCluster {
  private static final int CONNECTIONS = 4;

  /**
   * The number of requests that are sent before their responses are read. They fit into HAProxy's
   * 16 KB buffer.
   */
  private static final int PIPELINED = 50;

  /**
   * The number of connection attempts while HAProxy starts. At 20 ms intervals, they take ten
   * seconds.
   */
  private static final int START_TRIES = 500;

  private static final byte[] OK_STATUS_LINE = "HTTP/1.1 200".getBytes(StandardCharsets.US_ASCII);
  private static final Pattern USED = Pattern.compile("used:([0-9]+)");

  private final Path directory;
  private final List<MeasuredProcess> processes = new ArrayList<>();
  private long entryCount;

  /** Starts the HAProxy processes and waits until the peers are connected. */
  HaproxyPeers(Path directory) throws IOException, InterruptedException {
    this.directory = Files.createDirectories(directory);
    List<Host> hosts = Host.createLoopbackHosts(3);
    StringBuilder peers = new StringBuilder();
    for (int i = 0; i < hosts.size(); i++) {
      peers.append("  peer p%d %s:%d\n".formatted(i, hosts.get(i).address(), Host.PORT));
    }
    for (int i = 0; i < hosts.size(); i++) {
      Path config = directory.resolve("p" + i + ".cfg");
      Files.writeString(
          config,
          """
          global
            stats socket %s level admin
            localpeer p%d
          defaults
            mode http
            timeout client 1h
            timeout connect 1s
            timeout server 1h
          peers bench
          %sbackend sessions
            stick-table type string len %d size 4m expire 1h store server_id peers bench
          frontend clients
            bind unix@%s
            http-request track-sc0 req.hdr(a) table sessions
            http-request return status 200
          """
              .formatted(
                  runtimeSocketPath(i),
                  i,
                  peers,
                  SessionKeyGenerator.LENGTH,
                  directory.resolve("clients" + i)));
      processes.add(
          new MeasuredProcess(
              List.of("haproxy", "-db", "-f", config.toString()), directory.resolve("log" + i)));
    }
    try {
      awaitPeersConnected();
    } catch (IOException | InterruptedException | RuntimeException e) {
      close();
      throw e;
    }
  }

  /**
   * Waits until the peers are connected, by creating one entry and waiting for it to reach all of
   * them.
   */
  private void awaitPeersConnected() throws IOException, InterruptedException {
    createRecords(SessionKeyGenerator.withPaddedPrefix("first"), 1);
  }

  @Override
  public List<Long> memberPids() {
    return processes.stream().map(MeasuredProcess::pid).toList();
  }

  @Override
  public void createRecords(SessionKeyGenerator keys, int count)
      throws IOException, InterruptedException {
    List<CompletableFuture<Void>> senders = new ArrayList<>();
    for (int i = 0; i < CONNECTIONS; i++) {
      int sender = i;
      CompletableFuture<Void> done = new CompletableFuture<>();
      senders.add(done);
      Thread thread =
          new Thread(
              () -> {
                try {
                  sendRequestsOverOneConnection(keys, count, sender);
                  done.complete(null);
                } catch (IOException | InterruptedException e) {
                  done.completeExceptionally(e);
                }
              },
              "haproxy-client");
      thread.setDaemon(true);
      thread.start();
    }
    senders.forEach(CompletableFuture::join);
    entryCount += count;
    verify();
  }

  @Override
  public void createRecordsAtRate(SessionKeyGenerator keys, int perSecond, int seconds)
      throws IOException, InterruptedException {
    int count = perSecond * seconds;
    try (SocketChannel channel = connect(directory.resolve("clients0"))) {
      Schedule schedule = Schedule.perSecond(perSecond);
      for (int i = 0; i < count; i++) {
        schedule.awaitDue(i);
        exchange(channel, keys, i, i + 1);
      }
    }
    entryCount += count;
  }

  /** Sends one connection's share of the requests. Batches are assigned round-robin. */
  private void sendRequestsOverOneConnection(
      SessionKeyGenerator keys, int count, int connectionIndex)
      throws IOException, InterruptedException {
    try (SocketChannel channel = connect(directory.resolve("clients0"))) {
      for (int from = connectionIndex * PIPELINED; from < count; from += CONNECTIONS * PIPELINED) {
        exchange(channel, keys, from, Math.min(from + PIPELINED, count));
      }
    }
  }

  /** Sends one request for each key in the range, and then reads the responses. */
  private static void exchange(
      SocketChannel channel, SessionKeyGenerator keys, int from, int toExclusive)
      throws IOException {
    StringBuilder requests = new StringBuilder();
    for (int i = from; i < toExclusive; i++) {
      requests.append("GET / HTTP/1.1\r\na:").append(keys.key(i)).append("\r\n\r\n");
    }
    ByteBuffer out = ByteBuffer.wrap(requests.toString().getBytes(StandardCharsets.US_ASCII));
    while (out.hasRemaining()) {
      channel.write(out);
    }
    awaitResponses(Channels.newInputStream(channel), toExclusive - from);
  }

  /**
   * Reads the given number of HTTP responses. The responses have no body, so counting status lines
   * is sufficient.
   */
  private static void awaitResponses(InputStream from, int count) throws IOException {
    byte[] chunk = new byte[16 * 1024];
    int matched = 0;
    for (int left = count; left > 0; ) {
      int read = from.read(chunk);
      if (read < 0) {
        throw new IOException("HAProxy hung up");
      }
      for (int i = 0; i < read; i++) {
        matched =
            chunk[i] == OK_STATUS_LINE[matched]
                ? matched + 1
                : chunk[i] == OK_STATUS_LINE[0] ? 1 : 0;
        if (matched == OK_STATUS_LINE.length) {
          matched = 0;
          left--;
        }
      }
    }
  }

  @Override
  public void verify() throws IOException, InterruptedException {
    long deadline = System.nanoTime() + DaemonCluster.TIMEOUT.toNanos();
    for (int i = 0; i < processes.size(); i++) {
      while (readStickTableEntryCount(i) < entryCount) {
        if (System.nanoTime() - deadline > 0) {
          throw new IOException(
              "HAProxy peer " + i + " has fewer than " + entryCount + " entries.");
        }
        processes.get(i).requireAlive();
        TimeUnit.MILLISECONDS.sleep(2);
      }
    }
  }

  private long readStickTableEntryCount(int processIndex) throws IOException, InterruptedException {
    try (SocketChannel channel = connect(runtimeSocketPath(processIndex))) {
      channel.write(ByteBuffer.wrap("show table\n".getBytes(StandardCharsets.US_ASCII)));
      ByteArrayOutputStream response = new ByteArrayOutputStream();
      Channels.newInputStream(channel).transferTo(response);
      Matcher used = USED.matcher(response.toString(StandardCharsets.US_ASCII));
      if (!used.find()) {
        throw new IOException("HAProxy has no table: " + response);
      }
      return Long.parseLong(used.group(1));
    }
  }

  /**
   * Connects to a Unix socket of HAProxy. Retries, because the socket file exists before HAProxy
   * listens on it.
   */
  private static SocketChannel connect(Path socket) throws IOException, InterruptedException {
    for (int tries = 1; ; tries++) {
      SocketChannel channel = SocketChannel.open(StandardProtocolFamily.UNIX);
      try {
        channel.connect(UnixDomainSocketAddress.of(socket));
        return channel;
      } catch (SocketException starting) {
        channel.close();
        if (tries == START_TRIES) {
          throw starting;
        }
        TimeUnit.MILLISECONDS.sleep(20);
      }
    }
  }

  private Path runtimeSocketPath(int processIndex) {
    return directory.resolve("control" + processIndex);
  }

  @Override
  public void close() {
    processes.forEach(MeasuredProcess::close);
  }
}
