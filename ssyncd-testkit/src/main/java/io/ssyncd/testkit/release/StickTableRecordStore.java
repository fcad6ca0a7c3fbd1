package io.ssyncd.testkit.release;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A real HAProxy on each balancer, with the {@code haproxy.cfg} and the {@code haproxy} section of
 * a release's guide. An entry is represented as the string {@code TABLE KEY SERVER}.
 *
 * <p>HAProxy limits {@code expire} to 24 days, so the recorded entries of the guide's table have
 * expired when a later test loads them. Further tables therefore have no {@code expire}. They cover
 * every key type.
 */
public final class StickTableRecordStore implements LocalRecordStore, AutoCloseable {
  /** The guide's table, and the only one whose entries expire. */
  public static final String EXPIRING_TABLE = "shop";

  private static final String STRING_TABLE = "shop_string";
  private static final String BINARY_TABLE = "shop_binary";
  private static final String IP_TABLE = "shop_ip";
  private static final String IPV6_TABLE = "shop_ipv6";
  private static final String INTEGER_TABLE = "shop_integer";
  private static final List<String> PERMANENT_TABLES =
      List.of(STRING_TABLE, BINARY_TABLE, IP_TABLE, IPV6_TABLE, INTEGER_TABLE);

  private static final String LUA_FILE = "ssyncd-wait.lua";
  private static final String GUIDE_DIRECTORY = "/var/lib/haproxy";

  /** The addresses of the guide's servers. Each HAProxy also acts as these servers. */
  private static final Map<String, String> SERVERS =
      new TreeMap<>(Map.of("web1", "10.1.0.11", "web2", "10.1.0.12", "web3", "10.1.0.13"));

  /** A cookie has 8 bytes, so that HAProxy does not pad it in the table with binary keys. */
  private static final String COOKIE_FORMAT = "sid%03d-%d";

  private static final int CLIENTS_PER_ROUND = 4;

  private static final String PERMANENT_SECTIONS =
      """

      frontend permanent
          bind /var/lib/haproxy/shop_string.sock
          http-request track-sc0 req.cook(SID) table shop_binary
          default_backend shop_string
      backend shop_string
          balance roundrobin
          stick-table type string len 64 size 1k peers ssyncd
          stick on req.cook(SID)
          server web1 10.1.0.11:8080
          server web2 10.1.0.12:8080
          server web3 10.1.0.13:8080
      backend shop_binary
          stick-table type binary len 8 size 1k store http_req_cnt,http_req_rate(1h) peers ssyncd
      backend shop_ip
          stick-table type ip size 1k store gpt0,gpc0 peers ssyncd
      backend shop_ipv6
          stick-table type ipv6 size 1k store gpc0 peers ssyncd
      backend shop_integer
          stick-table type integer size 1k store bytes_out_cnt peers ssyncd
      """;

  private static final String SERVER_SECTION =
      """
      frontend %1$s
          bind %2$s:8080
          http-request return status 200 content-type text/plain string "served by %1$s"
      """;

  private static final Pattern SECTION = Pattern.compile("haproxy \\{[^}]*}");
  private static final Pattern RESPONSE = Pattern.compile("served by (\\w+)");
  private static final Pattern KEY = Pattern.compile(" key=(\\S+)");
  private static final Pattern SERVER = Pattern.compile(" server_(?:key|name)=(web\\d)");

  /** The data in the output of {@code show table} that does not depend on the time or the host. */
  private static final Pattern COUNTER =
      Pattern.compile(" (?:gpt0|gpc0|http_req_cnt|bytes_out_cnt)=\\d+");

  private final boolean withOverrides;
  private final Map<String, HaproxyProcess> proxies = new HashMap<>();
  private final Map<Client, String> serverOfClient = new HashMap<>();

  private record Client(String backend, String cookie) {}

  /**
   * Uses the guide of 1.3.0 if overrides are replicated, and otherwise that of 1.1.0. The files of
   * 1.2.0 differ from those of 1.3.0 only in a comment.
   */
  StickTableRecordStore(boolean withOverrides) {
    this.withOverrides = withOverrides;
  }

  /** Starts the member's HAProxy, and adds the guide's section to the member's configuration. */
  void startHaproxy(ClusterSpec spec, String member, NetworkNamespace namespace, Path directory)
      throws IOException, InterruptedException {
    StringBuilder config =
        new StringBuilder(
            readGuideFile("haproxy.cfg")
                .replace("log /dev/log local0", "log stderr local0 notice")
                .replace("bind :80\n", "bind " + GUIDE_DIRECTORY + "/shop.sock\n"));
    config.append(PERMANENT_SECTIONS);
    for (Map.Entry<String, String> server : SERVERS.entrySet()) {
      namespace.addLoopbackAddress(server.getValue());
      config.append(SERVER_SECTION.formatted(server.getKey(), server.getValue()));
    }
    HaproxyProcess haproxy = new HaproxyProcess(directory);
    proxies.put(member, haproxy);
    String text = config.toString();
    if (withOverrides) {
      Files.writeString(directory.resolve(LUA_FILE), readGuideFile(LUA_FILE));
      // This guide's unix-bind prefix already names the directory.
      text =
          (text + OverrideWorkload.setUp(spec, member))
              .replace("bind " + GUIDE_DIRECTORY, "bind ")
              .replace("/etc/haproxy", GUIDE_DIRECTORY);
    }
    Files.writeString(haproxy.configFile(), text.replace(GUIDE_DIRECTORY, directory.toString()));
    HaproxyProcess unused = namespace.callInNamespace(haproxy::start);

    String section = find(SECTION, readGuideFile("haproxy-tables.conf")).group();
    spec.addMemberConfigLine(member, section.replace(GUIDE_DIRECTORY, "\"" + directory + "\""));
  }

  private String readGuideFile(String name) throws IOException {
    String guide = withOverrides ? "/released/1.3.0/" : "/released/1.1.0/";
    try (InputStream file = StickTableRecordStore.class.getResourceAsStream(guide + name)) {
      return new String(Objects.requireNonNull(file, name).readAllBytes(), UTF_8)
          .replace("/run/haproxy/admin.sock", GUIDE_DIRECTORY + "/stats.sock");
    }
  }

  @Override
  public String recordKind() {
    return "haproxy";
  }

  @Override
  public Set<String> addTestRecords(TestClusterMember member, int round) {
    Set<String> added = new HashSet<>();
    for (int i = 0; i < CLIENTS_PER_ROUND; i++) {
      String cookie = COOKIE_FORMAT.formatted(round, i);
      for (String backend : List.of(EXPIRING_TABLE, STRING_TABLE)) {
        Client client = new Client(backend, cookie);
        String server = sendRequest(member, client);
        serverOfClient.put(client, server);
        added.add(formatEntry(backend, cookie, server));
      }
      String hex = HexFormat.of().withUpperCase().formatHex(cookie.getBytes(ISO_8859_1));
      added.add(formatEntry(BINARY_TABLE, hex, ""));
    }
    added.add(setEntry(member, IP_TABLE, "203.0.113." + round, "data.gpt0 1 data.gpc0 " + round));
    added.add(setEntry(member, IPV6_TABLE, "2001:db8::" + round, "data.gpc0 " + (1000 + round)));
    added.add(
        setEntry(member, INTEGER_TABLE, "4000" + round, "data.bytes_out_cnt 5000000000" + round));
    return added;
  }

  private String setEntry(TestClusterMember member, String table, String key, String data) {
    assertThat(runCommand(member, "set table %s key %s %s".formatted(table, key, data))).isBlank();
    return formatEntry(table, key, "");
  }

  /** Sends a request for every earlier client, and checks that its first server responds. */
  void verifyClientsKeepTheirServers(TestClusterMember member) {
    serverOfClient.forEach(
        (client, server) ->
            assertThat(sendRequest(member, client))
                .as("the server of %s on %s", client, member.name())
                .isEqualTo(server));
  }

  /** Returns the name of the server that responded. */
  private String sendRequest(TestClusterMember member, Client client) {
    Path frontend = haproxyOf(member).configFile().resolveSibling(client.backend() + ".sock");
    try (SocketChannel socket = SocketChannel.open(UnixDomainSocketAddress.of(frontend))) {
      socket.write(
          ISO_8859_1.encode("GET / HTTP/1.0\r\nCookie: SID=" + client.cookie() + "\r\n\r\n"));
      byte[] response = Channels.newInputStream(socket).readAllBytes();
      return find(RESPONSE, new String(response, ISO_8859_1)).group(1);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public Set<String> readRecordsFromPoundOrKernel(TestClusterMember member) {
    Set<String> entries = new HashSet<>(listEntries(member, EXPIRING_TABLE).keySet());
    PERMANENT_TABLES.forEach(table -> entries.addAll(listEntries(member, table).keySet()));
    return entries;
  }

  /** Returns the tags and counters of each entry in the member's HAProxy that never expires. */
  public Map<String, String> readPermanentEntries(TestClusterMember member) {
    Map<String, String> entries = new TreeMap<>();
    PERMANENT_TABLES.forEach(table -> entries.putAll(listEntries(member, table)));
    return entries;
  }

  /** Returns the tags and counters of each entry of one table. */
  private Map<String, String> listEntries(TestClusterMember member, String table) {
    Map<String, String> entries = new HashMap<>();
    for (String line : runCommand(member, "show table " + table).lines().toList()) {
      if (line.startsWith("0x")) {
        Matcher server = SERVER.matcher(line);
        entries.put(
            formatEntry(table, find(KEY, line).group(1), server.find() ? server.group(1) : ""),
            COUNTER.matcher(line).results().map(MatchResult::group).collect(joining()).strip());
      }
    }
    return entries;
  }

  @Override
  public String formatRecord(JsonNode item) {
    return formatEntry(
        item.path("scope").asText(), item.path("key").asText(), item.path("data").asText());
  }

  private static String formatEntry(String table, String key, String server) {
    String canonicalKey = table.equals(IPV6_TABLE) ? LocalRecordStore.canonicalAddress(key) : key;
    return String.join(" ", table, canonicalKey, server).strip();
  }

  String runCommand(TestClusterMember member, String command) {
    try {
      return haproxyOf(member).command(command);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Reloads the member's HAProxy, and waits until its daemon has ended the hold. */
  void reload(TestClusterMember member) {
    try {
      haproxyOf(member).reload();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    haproxyOf(member).awaitEndOfHold();
  }

  private HaproxyProcess haproxyOf(TestClusterMember member) {
    return Objects.requireNonNull(proxies.get(member.name()));
  }

  private static MatchResult find(Pattern pattern, String text) {
    return pattern
        .matcher(text)
        .results()
        .findFirst()
        .orElseThrow(() -> new AssertionError("Nothing matches " + pattern + " in: " + text));
  }

  @Override
  public void close() {
    proxies.values().forEach(HaproxyProcess::close);
  }
}
