package io.ssyncd.demo;

import io.ssyncd.log.process.ProcessLauncher;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** A real HAProxy process on loopback, which assigns each new client to a random backend. */
final class DemoHaproxy {
  private static final Pattern USED = Pattern.compile("used:(\\d+)");
  private static final int CLIENT_TIMEOUT_MS = 10_000;

  private final Path directory;
  private final InetSocketAddress frontend;
  private @Nullable Process process;

  /**
   * Writes haproxy.cfg.
   *
   * @param directory is named after the balancer
   * @param port the frontend's port on 127.0.0.2; the member uses the same port on 127.0.0.1
   * @param otherPeers the peers' sockets by name
   * @param rules the rest of the section {@code listen shop}, and any further sections
   */
  DemoHaproxy(Path directory, int port, Map<String, Path> otherPeers, String rules)
      throws IOException {
    this.directory = Files.createDirectories(directory);
    this.frontend = new InetSocketAddress("127.0.0.2", port);
    StringBuilder peers = new StringBuilder();
    otherPeers.forEach(
        (name, socket) -> peers.append("  server %s '%s'\n".formatted(name, socket)));
    Files.writeString(
        directory.resolve("haproxy.cfg"),
        """
        global
          maxconn 400
          localpeer %1$s
          stats socket '%2$s/stats.sock' level admin
        defaults
          mode http
          timeout connect 5s
          timeout client 30s
          timeout server 30s
        peers balancers
          bind '%3$s'
          server %1$s
        %4$s
        listen shop
          bind 127.0.0.2:%5$d
          balance random
          stick-table type string len 32 size 100k expire 30m peers balancers
          stick on req.cook(SID)
        %6$s
        """
            .formatted(
                directory.getFileName(), directory, peerSocket(directory), peers, port, rules));
  }

  static Path peerSocket(Path directory) {
    return directory.resolve("peers.sock");
  }

  Path adminSocket() {
    return directory.resolve("stats.sock");
  }

  synchronized void start() throws IOException {
    // On Debian, /usr/sbin is not in an ordinary user's PATH.
    String installed =
        Files.isExecutable(Path.of("/usr/sbin/haproxy")) ? "/usr/sbin/haproxy" : "haproxy";
    String program = System.getenv().getOrDefault("SSYNCD_HAPROXY", installed);
    Files.deleteIfExists(adminSocket());
    process =
        new ProcessLauncher(
                List.of(program, "-db", "-f", directory.resolve("haproxy.cfg").toString()))
            .killWhenThisProcessEnds()
            .mergeErrorsIntoOutput()
            .redirectOutputTo(directory.resolve("haproxy.log"))
            .start()
            .process();
  }

  /** Returns the number of entries in the stick table, or -1 while HAProxy is starting. */
  synchronized int entryCount() throws IOException {
    if (process != null && !process.isAlive()) {
      throw new IOException(
          "HAProxy exited: " + Files.readString(directory.resolve("haproxy.log")));
    }
    try (SocketChannel stats = SocketChannel.open(UnixDomainSocketAddress.of(adminSocket()))) {
      stats.write(StandardCharsets.US_ASCII.encode("show table\n"));
      Matcher used = USED.matcher(readAll(Channels.newInputStream(stats)));
      return used.find() ? Integer.parseInt(used.group(1)) : -1;
    } catch (SocketException notListeningYet) {
      return -1;
    }
  }

  /** Sends one HTTP request with the client's cookie, and returns the backend that responded. */
  String request(int client) throws IOException {
    return backendOf(get("/", "customer-" + client));
  }

  static String backendOf(String response) throws IOException {
    return response
        .lines()
        .filter(line -> line.startsWith("backend:"))
        .findFirst()
        .orElseThrow(() -> new IOException("No backend responded: " + response));
  }

  /** Sends one HTTP request, and returns the whole response. Thread-safe. */
  String get(String path, String cookie) throws IOException {
    try (Socket socket = new Socket()) {
      socket.connect(frontend, CLIENT_TIMEOUT_MS);
      socket.setSoTimeout(CLIENT_TIMEOUT_MS);
      String request = "GET " + path + " HTTP/1.0\r\nCookie: SID=" + cookie + "\r\n\r\n";
      socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
      return readAll(socket.getInputStream());
    }
  }

  private static String readAll(InputStream from) throws IOException {
    return new String(from.readAllBytes(), StandardCharsets.US_ASCII);
  }

  synchronized void kill() {
    if (process != null) {
      process.destroyForcibly().onExit().join();
      process = null;
    }
  }
}
