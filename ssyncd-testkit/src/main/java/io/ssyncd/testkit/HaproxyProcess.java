package io.ssyncd.testkit;

import java.io.EOFException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;

/**
 * A real HAProxy in master-worker mode, as Debian runs it. All its sockets are in one directory.
 * The environment variable {@code SSYNCD_HAPROXY} selects another build.
 *
 * <p>The caller supplies the sections after a frontend that sends all requests to the backend
 * {@code shop}. In them, {@code $DIR} stands for the directory.
 */
public final class HaproxyProcess implements AutoCloseable {
  public static final String PROGRAM =
      System.getenv().getOrDefault("SSYNCD_HAPROXY", "/usr/sbin/haproxy");
  public static final String DEFAULT_TABLE = "type string len 32 size 2m expire 30m";

  private static final Pattern BACKEND = Pattern.compile("\r\nbackend: (\\S+)");
  private static final int PIPELINED_REQUESTS = 50;

  private final Path directory;
  private final Host host;
  private @Nullable Process master;
  private long replacedWorker;

  public HaproxyProcess(Path directory) throws IOException {
    this(directory, new Host("127.0.0.1", List.of()));
  }

  /** The host's command prefix must use exec, because the started process receives the signals. */
  public HaproxyProcess(Path directory, Host host) throws IOException {
    this.host = host;
    this.directory = Files.createDirectories(directory);
    configure(stickyBackend(DEFAULT_TABLE, "a", "b", "c"));
  }

  public static boolean isInstalled() {
    return Files.isExecutable(Path.of(PROGRAM));
  }

  /** Returns a backend that assigns each new cookie to a random one of the named servers. */
  public static String stickyBackend(String table, String... servers) {
    StringBuilder text = new StringBuilder();
    for (String server : servers) {
      text.append(
          """
          frontend server-%1$s
            bind $DIR/%1$s.sock
            http-request return status 200 content-type text/plain string "." hdr backend %1$s
          """
              .formatted(server));
    }
    text.append(
        """
        backend shop
          balance random
          stick-table %s peers ssyncd
          stick on req.cook(SID)
        """
            .formatted(table));
    for (String server : servers) {
      text.append("  server %1$s $DIR/%1$s.sock\n".formatted(server));
    }
    return text.toString();
  }

  /**
   * Writes haproxy.cfg. The text continues the peers section, and takes effect at the next start.
   */
  public HaproxyProcess configure(String sections) throws IOException {
    String start =
        """
        global
          maxconn 200
          localpeer haproxy
          stats socket $DIR/stats.sock level admin
        defaults
          mode http
          timeout connect 30s
          timeout client 60s
          timeout server 60s
        frontend clients
          bind $DIR/clients.sock
          default_backend shop
        peers ssyncd
          bind $DIR/peers.sock mode 600
          server haproxy
          server ssyncd $DIR/nonexistent
        """;
    Files.writeString(
        configFile(), (start + sections + "\n").replace("$DIR", directory.toString()));
    return this;
  }

  public Path configFile() {
    return directory.resolve("haproxy.cfg");
  }

  public Path peerSocket() {
    return directory.resolve("peers.sock");
  }

  public Path adminSocket() {
    return directory.resolve("stats.sock");
  }

  /** Returns the line of ssyncd.conf that replicates this HAProxy's tables, as in the guide. */
  public String ssyncdSection() {
    return "haproxy { enabled = true, peer = \"%s\", name = haproxy, admin-socket = \"%s\" }"
        .formatted(peerSocket(), adminSocket());
  }

  /** Starts HAProxy, and waits until it responds. */
  public HaproxyProcess start() throws IOException {
    master =
        new ProcessBuilder(
                host.buildCommandLineToRunOnHost(
                    PROGRAM, "-W", "-db", "-f", configFile().toString()))
            .redirectErrorStream(true)
            .redirectOutput(directory.resolve("haproxy.log").toFile())
            .start();
    awaitWorkerOtherThan(0);
    return this;
  }

  /** Reloads HAProxy, and waits until only the new worker accepts commands. */
  public void reload() throws IOException {
    long before = workerPid();
    signalReload();
    awaitWorkerOtherThan(before);
    replacedWorker = before;
    // Both workers share the listener until the old one has handled the master's signal.
    Awaitility.await("the replaced worker in " + directory + " to close its runtime socket")
        .atMost(DaemonCluster.TIMEOUT)
        .pollInterval(Duration.ofMillis(1))
        .until(() -> !listensForCommands(before));
  }

  private boolean listensForCommands(long pid) throws IOException {
    Path process = Path.of("/proc/" + pid);
    // The columns are the flags, in which 10000 marks a listener, the type, state, inode and path.
    Pattern listener =
        Pattern.compile(" 00010000 \\S+ \\S+ +(\\d+) " + Pattern.quote(adminSocket().toString()));
    try (Stream<Path> descriptors = Files.list(process.resolve("fd"))) {
      List<String> sockets =
          listener
              .matcher(Files.readString(process.resolve("net/unix"), StandardCharsets.ISO_8859_1))
              .results()
              .map(row -> "socket:[" + row.group(1) + "]")
              .toList();
      return descriptors.map(HaproxyProcess::readDescriptor).anyMatch(sockets::contains);
    } catch (IOException | UncheckedIOException workerExited) {
      return false;
    }
  }

  private static String readDescriptor(Path link) {
    try {
      return Files.readSymbolicLink(link).toString();
    } catch (IOException closedMeanwhile) {
      return "";
    }
  }

  /**
   * Sends SIGSTOP to the worker, starts a reload without waiting, and returns that worker's PID.
   */
  public long reloadWithSuspendedWorker() throws IOException {
    replacedWorker = workerPid();
    signal("STOP", replacedWorker);
    signalReload();
    return replacedWorker;
  }

  private void signalReload() {
    long pid = Objects.requireNonNull(master).pid();
    // The master ignores the signal while it is still starting, and re-executes itself meanwhile.
    Awaitility.await()
        .atMost(DaemonCluster.TIMEOUT)
        .until(() -> Files.readString(Path.of("/proc/" + pid + "/wchan")).contains("poll"));
    signal("USR2", pid);
  }

  /** Waits until ssyncd has filled the current worker and has ended its hold. */
  public void awaitEndOfHold() {
    Awaitility.await("the end of the hold in " + directory)
        .atMost(DaemonCluster.TIMEOUT)
        .pollInterval(Duration.ofMillis(5))
        .ignoreExceptionsInstanceOf(IOException.class)
        .until(
            () -> command("show info; get var proc.ssyncd_filled"),
            // The replaced worker still accepts connections for a moment.
            response ->
                response.contains("value=<1>")
                    && !response.contains("\nPid: " + replacedWorker + "\n"));
  }

  /** Waits until the worker that the last reload replaced has exited. */
  public void awaitExitOfReplacedWorker() {
    Awaitility.await("the exit of the replaced worker in " + directory)
        .atMost(DaemonCluster.TIMEOUT)
        .pollInterval(Duration.ofMillis(5))
        .until(() -> Files.notExists(Path.of("/proc/" + replacedWorker)));
  }

  /** Sends a signal, such as {@code STOP}. */
  public static void signal(String name, long pid) {
    ExternalCommand.run(List.of("kill", "-" + name, Long.toString(pid))).assertSuccess();
  }

  private void awaitWorkerOtherThan(long pid) throws IOException {
    Process running = Objects.requireNonNull(master);
    Awaitility.await()
        .atMost(DaemonCluster.TIMEOUT)
        .pollInterval(Duration.ofMillis(5))
        .ignoreExceptionsInstanceOf(IOException.class)
        .until(() -> !running.isAlive() || workerPid() != pid);
    if (!running.isAlive()) {
      throw new IOException(
          "HAProxy exited: " + Files.readString(directory.resolve("haproxy.log")));
    }
  }

  public long workerPid() throws IOException {
    return queryNumber("show info", "\nPid: (\\d+)");
  }

  public long entryCount(String table) throws IOException {
    return queryNumber("show table", "table: " + Pattern.quote(table) + ",.*used:(\\d+)");
  }

  private long queryNumber(String command, String regex) throws IOException {
    String response = command(command);
    Matcher number = Pattern.compile(regex).matcher(response);
    if (!number.find()) {
      throw new IOException("Unexpected response to " + command + ": " + response);
    }
    return Long.parseLong(number.group(1));
  }

  /** Runs a command on the runtime socket. */
  public String command(String command) throws IOException {
    return command(adminSocket(), command);
  }

  static String command(Path socketPath, String command) throws IOException {
    try (SocketChannel socket = SocketChannel.open(UnixDomainSocketAddress.of(socketPath))) {
      socket.write(StandardCharsets.ISO_8859_1.encode(command + "\n"));
      return new String(
          Channels.newInputStream(socket).readAllBytes(), StandardCharsets.ISO_8859_1);
    }
  }

  /** Returns distinct cookies of 32 characters. */
  public static List<String> cookies(int from, int toExclusive) {
    return IntStream.range(from, toExclusive)
        .mapToObj(i -> "secret-session-cookie-" + (1_000_000_000 + i))
        .toList();
  }

  /** Sends one request with each cookie, and returns the servers that responded, in that order. */
  public List<String> visit(List<String> cookies) throws IOException {
    List<String> servers = new ArrayList<>();
    for (String cookie : cookies) {
      try (SocketChannel socket = connect("clients.sock")) {
        socket.write(
            StandardCharsets.ISO_8859_1.encode(
                "GET / HTTP/1.0\r\nCookie: SID=" + cookie + "\r\n\r\n"));
        String response =
            new String(Channels.newInputStream(socket).readAllBytes(), StandardCharsets.ISO_8859_1);
        Matcher server = BACKEND.matcher(response);
        if (!server.find()) {
          throw new IOException("No server responded: " + response);
        }
        servers.add(server.group(1));
      }
    }
    return servers;
  }

  /** Sends one request with each cookie on one connection, and ignores the responses' contents. */
  public void visitPipelined(List<String> cookies) throws IOException {
    ByteBuffer input = ByteBuffer.allocate(16_384);
    try (SocketChannel socket = connect("clients.sock")) {
      for (int from = 0; from < cookies.size(); from += PIPELINED_REQUESTS) {
        List<String> batch =
            cookies.subList(from, Math.min(from + PIPELINED_REQUESTS, cookies.size()));
        StringBuilder requests = new StringBuilder();
        batch.forEach(
            cookie ->
                requests
                    .append("GET / HTTP/1.1\r\nCookie: SID=")
                    .append(cookie)
                    .append("\r\n\r\n"));
        socket.write(StandardCharsets.ISO_8859_1.encode(requests.toString()));
        // HAProxy sends header names in lower case, so each H starts a response.
        for (int pending = batch.size(); pending > 0; ) {
          if (socket.read(input.clear()) < 0) {
            throw new EOFException("HAProxy closed the client's connection.");
          }
          for (int i = 0; i < input.position(); i++) {
            pending -= input.get(i) == 'H' ? 1 : 0;
          }
        }
      }
    }
  }

  private SocketChannel connect(String socket) throws IOException {
    return SocketChannel.open(UnixDomainSocketAddress.of(directory.resolve(socket)));
  }

  /** Kills all processes with SIGKILL. HAProxy can be started again. */
  @Override
  public void close() {
    Process running = master;
    if (running != null) {
      running.descendants().forEach(ProcessHandle::destroyForcibly);
      running.destroyForcibly().onExit().join();
      master = null;
    }
  }
}
