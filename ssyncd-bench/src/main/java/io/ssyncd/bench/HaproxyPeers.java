package io.ssyncd.bench;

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
 * <p>HTTP requests create the entries through {@code http-request track-sc}, with one to three keys
 * per request, and HAProxy responds without a backend. That is faster than {@code set table} on the
 * runtime socket.
 */
final class HaproxyPeers implements AutoCloseable {
  /** The number of stick counters that HAProxy can track per request by default. */
  static final int MAX_KEYS_PER_REQUEST = 3;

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
            http-request track-sc1 req.hdr(b) table sessions
            http-request track-sc2 req.hdr(c) table sessions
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
    sendRequestsOverOneConnection(SessionKeyGenerator.withPaddedPrefix("first"), 1, 1, 0, 1);
    awaitEntryCount(1);
  }

  /**
   * Creates stick table entries and returns the rate per second, measured from the first request
   * until all three peers hold all entries.
   */
  double measureInsertRate(SessionKeyGenerator keys, int entries, int keysPerRequest)
      throws IOException, InterruptedException {
    long before = readStickTableEntryCount(0);
    long start = System.nanoTime();
    List<CompletableFuture<Void>> senders = new ArrayList<>();
    for (int i = 0; i < CONNECTIONS; i++) {
      int sender = i;
      CompletableFuture<Void> done = new CompletableFuture<>();
      senders.add(done);
      Thread thread =
          new Thread(
              () -> {
                try {
                  sendRequestsOverOneConnection(keys, entries, keysPerRequest, sender, CONNECTIONS);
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
    awaitEntryCount(before + entries);
    return entries * 1e9 / (System.nanoTime() - start);
  }

  /**
   * Opens one connection and sends its share of the requests. The requests are split into batches,
   * which are assigned round-robin to {@code connectionCount} connections.
   */
  private void sendRequestsOverOneConnection(
      SessionKeyGenerator keys,
      int totalEntryCount,
      int keysPerRequest,
      int connectionIndex,
      int connectionCount)
      throws IOException, InterruptedException {
    try (SocketChannel channel = connect(directory.resolve("clients0"))) {
      InputStream responses = Channels.newInputStream(channel);
      int batch = PIPELINED * keysPerRequest;
      for (int from = connectionIndex * batch;
          from < totalEntryCount;
          from += connectionCount * batch) {
        StringBuilder requests = new StringBuilder();
        int count = 0;
        for (int i = from; i < Math.min(from + batch, totalEntryCount); i += keysPerRequest) {
          requests.append("GET / HTTP/1.1\r\n");
          for (int key = i; key < Math.min(i + keysPerRequest, totalEntryCount); key++) {
            requests
                .append((char) ('a' + key - i))
                .append(':')
                .append(keys.key(key))
                .append("\r\n");
          }
          requests.append("\r\n");
          count++;
        }
        ByteBuffer out = ByteBuffer.wrap(requests.toString().getBytes(StandardCharsets.US_ASCII));
        while (out.hasRemaining()) {
          channel.write(out);
        }
        awaitResponses(responses, count);
      }
    }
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

  private void awaitEntryCount(long entries) throws IOException, InterruptedException {
    for (int i = 0; i < processes.size(); i++) {
      while (readStickTableEntryCount(i) < entries) {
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
