package io.ssyncd.system.routines;

import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;

/**
 * One host of either site, with its own network namespace and its own files.
 *
 * <p>Commands and files may contain variables such as {@code $APP}, the backend. Backends and maps
 * have new names in each round, so that a round does not depend on the earlier ones.
 */
final class Balancer {
  /** A path that the machines serve. HAProxy itself admits or denies all other requests. */
  static final String APPLICATION = "/app";

  static final int QUOTA = 3;

  private static final int MIN_REQUESTS = 6;
  private static final int MAX_REQUESTS = 200;

  private static final Path EXAMPLES = Path.of("../deploy/examples").toAbsolutePath();
  private static final Pattern VARIABLE = Pattern.compile("\\$[A-Z]+");
  private static final String NEW_VERSION = "New version created: ";

  private static final String CONFIG =
      """
      global
        # HAProxy 3.5 otherwise enters an empty directory, and cannot reach the cache's socket.
        chroot /
        server-state-file $STATE
        lua-load-per-thread $EXAMPLES/ssyncd-wait.lua
        $OVERRIDES
      resolvers dns
        nameserver only $DNS
        timeout resolve 200ms
        hold valid 200ms
      backend shop
      backend barrier
        server unused $UNUSED
        http-request set-var(txn.unused) path,map_str($BARRIER)
      backend gpc0
        stick-table type ip size 10k expire 24h peers ssyncd store gpc0
      backend gpt0
        stick-table type ip size 10k expire 24h peers ssyncd store gpt0
      backend small
        $COUNTERS
      backend small.others
        $COUNTERS
      backend large
        $COUNTERS
      backend large.others
        $COUNTERS
      frontend cache
        bind 127.0.0.1:6081
        bind $CACHE
        http-request return status 200 content-type text/plain string cache
      frontend www
        bind $WWW
        option http-server-close
        $HOLD
        http-request return status 200 content-type text/plain lf-string %%[nbsrv($APP)] if { path /usable }
        http-request set-src url_param(client)
      %s
        http-request return status 200 content-type text/plain string admitted unless { path /app }
        default_backend $APP
      backend $APP
        # HAProxy 3.3.0 can crash when a script replaces the servers of a leastconn backend.
        balance roundrobin
      %s
      """;

  final HaproxyProcess haproxy;
  final Host host;

  /** The directory that this host's processes see at {@link #mountPoint}. */
  private final Path files;

  private final Path mountPoint;
  private final Map<String, String> variables = new HashMap<>();

  Balancer(Path directory, Path mountPoint, NetworkNamespace namespace, String address)
      throws IOException, InterruptedException {
    this.mountPoint = mountPoint;
    files = Files.createDirectories(directory.resolve("etc"));
    host = new Host(address, namespace.createPrivateBindMount(files, mountPoint));
    haproxy = new HaproxyProcess(directory, host);
    define("$WWW", directory.resolve("www.sock"));
    define("$CACHE", mountPoint.resolve("cache.sock"));
    define("$BARRIER", mountPoint.resolve("barrier.map"));
    define("$UNUSED", Sites.machine(0) + ":80");
    define("$EXAMPLES", EXAMPLES);
    define("$COUNTERS", "stick-table type ip size 100k expire 24h peers ssyncd store http_req_cnt");
    define("$HOLD", "");
    define("$OVERRIDES", "");
    write("$BARRIER", "unused 1\n");
  }

  /** Adds the hold and the start script to the next configuration, as the guides do. */
  void useDaemon(TestClusterMember daemon) {
    define("$HOLD", "http-request lua.ssyncd-wait unless { var(proc.ssyncd_filled) -m found }");
    define(
        "$OVERRIDES",
        "setenv SSYNCD_OVERRIDES %s\n  lua-load %s"
            .formatted(
                daemon.dataDirectory().resolve("haproxy"),
                EXAMPLES.resolve("ssyncd-overrides.lua")));
    define("$CLUSTER", daemon.controlSocket() + ".haproxy");
  }

  void define(String variable, Object value) {
    variables.put(variable, value.toString());
  }

  private String expand(String text) {
    return VARIABLE
        .matcher(text)
        .replaceAll(name -> Objects.requireNonNull(variables.get(name.group()), name.group()));
  }

  void beginRound(String backend) throws IOException {
    define("$APP", backend);
    define("$LIST", mountPoint.resolve(backend + ".map"));
    define("$STATE", mountPoint.resolve(backend + ".state"));
    write("$STATE", "1\n");
  }

  void configure(String rules, String servers) throws IOException {
    haproxy.configure(expand(CONFIG.formatted(rules, servers)));
    // With one thread, a finished request no longer blocks "del server".
    // HAProxy 3.2 accepts the setting only in the first section.
    Files.writeString(
        haproxy.configFile(), "global\n  nbthread 1\n" + Files.readString(haproxy.configFile()));
  }

  /** Replaces a file by renaming another, as configuration management does. */
  void write(String file, String text) throws IOException {
    Files.move(
        Files.writeString(files.resolve("next"), text),
        files.resolve(mountPoint.relativize(Path.of(expand(file)))),
        StandardCopyOption.ATOMIC_MOVE);
  }

  /** Returns the response of HAProxy's own socket. */
  String send(String command) throws IOException {
    return keepVersion(haproxy.command(expand(command)).strip());
  }

  /** Returns the response of the cluster socket. */
  String sendToCluster(String command) throws IOException {
    return keepVersion(exchange("$CLUSTER", expand(command) + "\n").strip());
  }

  /** The response to {@code prepare} becomes {@code $VERSION}, and then counts as empty. */
  private String keepVersion(String response) {
    if (response.startsWith(NEW_VERSION)) {
      define("$VERSION", response.substring(NEW_VERSION.length()));
      return "";
    }
    return response;
  }

  Map<String, String> serversByAddress() throws IOException {
    Map<String, String> servers = new HashMap<>();
    for (String line : send("show servers state $APP").lines().skip(2).toList()) {
      String[] fields = line.split(" ", -1);
      servers.put(fields[4], fields[3]);
    }
    return servers;
  }

  /** Returns what clients get, such as "/app 10.213.0.129" and "/?client=10.0.1.1 403". */
  Set<String> sample(List<String> paths) throws IOException {
    Set<String> responses = new TreeSet<>();
    for (String path : paths) {
      for (String response : path.equals(APPLICATION) ? sampleMachines() : Set.of(request(path))) {
        responses.add(path + " " + response);
      }
    }
    return responses;
  }

  /**
   * The rotation can skip a server after a change, so requests continue until as many machines have
   * responded as are usable. A sample is repeated if that number changes meanwhile.
   */
  private Set<String> sampleMachines() throws IOException {
    int usable = Integer.parseInt(request("/usable"));
    Set<String> responses = new HashSet<>();
    for (int i = 0; i < (responses.size() < usable ? MAX_REQUESTS : MIN_REQUESTS); i++) {
      responses.add(request(APPLICATION));
    }
    if (usable != Integer.parseInt(request("/usable"))) {
      responses.addAll(sampleMachines());
    }
    return responses;
  }

  /** Returns the body of a successful response, or else the status. */
  String request(String path) throws IOException {
    String response = exchange("$WWW", "GET " + path + " HTTP/1.0\r\n\r\n");
    String status = response.isEmpty() ? "closed" : response.substring(9, 12);
    return status.equals("200") ? response.substring(response.indexOf("\r\n\r\n") + 4) : status;
  }

  private String exchange(String path, String request) throws IOException {
    try (SocketChannel socket = SocketChannel.open(UnixDomainSocketAddress.of(expand(path)))) {
      socket.write(StandardCharsets.US_ASCII.encode(request));
      return new String(Channels.newInputStream(socket).readAllBytes(), StandardCharsets.US_ASCII);
    }
  }

  /** Returns when only the new process accepts connections. */
  void reload() throws IOException {
    haproxy.reload();
    haproxy.awaitExitOfReplacedWorker();
  }
}
