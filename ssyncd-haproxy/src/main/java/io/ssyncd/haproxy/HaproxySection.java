package io.ssyncd.haproxy;

import static io.ssyncd.haproxy.table.HaproxyConfig.ACTIVE_ACTIVE;
import static io.ssyncd.haproxy.table.HaproxyConfig.ACTIVE_STANDBY;

import com.google.common.net.InetAddresses;
import io.ssyncd.haproxy.admin.AdminAddress;
import io.ssyncd.haproxy.admin.AdminSocketFinder;
import io.ssyncd.haproxy.peers.Connector;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.log.net.HostPort;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.source.KindSettings;
import io.ssyncd.source.nft.MapGlobs;
import io.ssyncd.source.settings.CommonKindSettings;
import io.ssyncd.source.settings.Setting;
import io.ssyncd.source.settings.SettingGroup;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.UnixDomainSocketAddress;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Pattern;

/** Parses the {@code haproxy} section of the configuration. */
public final class HaproxySection {

  private static final String DEFAULT_PEER = "/var/lib/haproxy/peers.sock";
  private static final Path DEFAULT_CLUSTER_SOCKET = Path.of("/run/ssyncd/haproxy.sock");
  private static final Pattern NAME = Pattern.compile("\\p{Graph}{1,255}");

  /** The kernel limits the path of a Unix socket to 108 bytes, and the JDK uses two of them. */
  private static final int MAX_PATH_BYTES = 106;

  public static final SettingGroup SETTINGS =
      CommonKindSettings.startGroup(Kind.HAPROXY, "HAProxy's stick tables");

  private static final Setting<SocketAddress> PEER =
      SETTINGS.add(
          Setting.text("peer", DEFAULT_PEER).map(HaproxySection::parseAddress),
          "Sets the address to which the peers section of the local HAProxy binds: the path of a"
              + " Unix socket, or IP:PORT in quotes.");
  private static final Setting<Optional<String>> PEER_NAME =
      SETTINGS.add(
          Setting.optionalText("name").withType("peer name").withDefaultText("the host name"),
          "Sets the local HAProxy's peer name, which is localpeer in haproxy.cfg.");
  private static final Setting<List<String>> TABLES =
      SETTINGS.add(
          patterns("tables", "*"),
          "Lists glob patterns for the stick tables to replicate. A table has the name of its"
              + " backend or frontend, and a table that is declared in the peers section is named"
              + " /NAME. The default selects all tables of the section.");
  private static final Setting<List<String>> SUMMED_TABLES =
      SETTINGS.add(
          patterns("summed-tables"),
          "Lists glob patterns for the stick tables whose counters and rates are summed across the"
              + " balancers. Each needs a table NAME.others for the sum of the other balancers."
              + " Neither table is replicated, whatever haproxy.tables selects.");
  private static final Setting<String> MODE =
      SETTINGS.add(
          Setting.text("mode", ACTIVE_STANDBY).withType(ACTIVE_STANDBY + " or " + ACTIVE_ACTIVE),
          "Chooses whether only the leader serves clients (active-standby), or all balancers serve"
              + " at once (active-active). Set the same mode on all balancers.");
  private static final Setting<Optional<SocketAddress>> ADMIN_SOCKET =
      SETTINGS.add(
          Setting.text("admin-socket", "")
              .withType("path or IP:PORT")
              .map(HaproxySection::parseAddress)
              .optional(),
          "Sets the address of a stats socket with level admin, in the same form as haproxy.peer."
              + " By default, ssyncd takes it from the running HAProxy's configuration, or else"
              + " tries /run/haproxy/admin.sock. Set it for a TCP socket, or if HAProxy's files"
              + " are not visible to the daemon.");
  private static final Setting<Optional<Path>> CLUSTER_SOCKET =
      SETTINGS.add(
          Setting.path("cluster-socket", DEFAULT_CLUSTER_SOCKET.toString())
              .optional()
              .withDefaultText(DEFAULT_CLUSTER_SOCKET.toString()),
          "Sets the Unix socket whose HAProxy commands apply on all balancers. It gets the owner,"
              + " group and mode of HAProxy's admin socket. If control.socket is outside"
              + " /run/ssyncd, the default is that path with .haproxy appended.");
  private static final Setting<List<String>> PER_HOST_ADDRESSES =
      SETTINGS.add(
          patterns("per-host-addresses"),
          "Lists glob patterns for the backends whose servers have different addresses on each"
              + " balancer on purpose. Their servers' names and health are still compared.");
  private static final Setting<List<String>> IGNORE_HEALTH =
      SETTINGS.add(
          patterns("ignore-health"),
          "Lists glob patterns for the backends whose health is not compared between the balancers."
              + " Such a backend never withdraws a balancer or moves the VIP, unless a probe"
              + " depends on it.");

  private static final Setting<Duration> INTERVAL =
      SETTINGS.add(
          Setting.duration(
              "interval", Duration.ofSeconds(1), Duration.ofMillis(10), Duration.ofMinutes(1)),
          "Sets how long changes to an entry's counters and rates are collected before they are"
              + " replicated. A new entry, server or tag is replicated at once.");
  private static final Setting<Integer> REFRESH_PERCENT =
      SETTINGS.add(
          Setting.integer("refresh-percent", 10, 1, 50),
          "Sets how far an entry's last use must advance, as a percentage of the table's expire"
              + " time, before ssyncd commits the new time. Earlier uses reach the other balancers"
              + " directly, so the entry expires early only if all daemons restart.");

  static {
    CommonKindSettings.endGroup(SETTINGS, Kind.HAPROXY, "stick-table", "entries", "HAProxy");
  }

  private HaproxySection() {}

  /** Reads the section, and records errors in it. */
  public static HaproxyEndpoints read(KindSettings section, int maxEntries, Path dataDirectory) {
    MemberRuntime runtime = MemberRuntime.system();
    SocketAddress peer = PEER.read(section);
    Optional<SocketAddress> configuredSocket = ADMIN_SOCKET.read(section);
    AdminAddress adminSocket =
        configuredSocket
            .map(AdminAddress::of)
            .orElseGet(() -> new AdminSocketFinder(runtime, peer));
    if (configuredSocket.equals(Optional.of(peer)) && PEER.isSet(section)) {
      ADMIN_SOCKET.reject(
          section, "must be HAProxy's stats socket, not the address of haproxy.peer");
    }
    List<String> tables = TABLES.read(section);
    if (tables.isEmpty() && CommonKindSettings.ENABLED.read(section)) {
      TABLES.reject(section, "must not be empty; remove it to replicate all tables");
    }
    List<String> summedTables = SUMMED_TABLES.read(section);
    if (summedTables.stream().anyMatch(each -> each.endsWith(HaproxyConfig.OTHERS_SUFFIX))) {
      SUMMED_TABLES.reject(section, "must list NAME only; ssyncd writes the sums to NAME.others");
    }
    String mode = MODE.read(section);
    boolean activeActive = mode.equals(ACTIVE_ACTIVE);
    if (!activeActive && !mode.equals(ACTIVE_STANDBY)) {
      MODE.reject(section, "must be " + ACTIVE_STANDBY + " or " + ACTIVE_ACTIVE);
    }
    Optional<String> name = PEER_NAME.read(section);
    if (name.isPresent() && !NAME.matcher(name.get()).matches()) {
      PEER_NAME.reject(section, "must be HAProxy's localpeer, which contains no spaces");
    }
    MapGlobs perHostAddresses = new MapGlobs(PER_HOST_ADDRESSES.read(section));
    Optional<Path> clusterSocket = CLUSTER_SOCKET.read(section);
    if (clusterSocket
        .map(UnixDomainSocketAddress::of)
        .filter(path -> path.equals(peer) || configuredSocket.equals(Optional.of(path)))
        .isPresent()) {
      CLUSTER_SOCKET.reject(section, "must not be a socket of HAProxy itself");
    }
    return new HaproxyEndpoints(
        runtime,
        new HaproxyConfig(
            peer,
            name.orElseGet(() -> section.present() ? readHostName(section) : ""),
            adminSocket,
            new MapGlobs(tables),
            new MapGlobs(summedTables),
            activeActive,
            perHostAddresses,
            new MapGlobs(IGNORE_HEALTH.read(section)),
            INTERVAL.read(section),
            REFRESH_PERCENT.read(section),
            maxEntries,
            runtime.hostClock(),
            Connector.system()),
        dataDirectory,
        clusterSocket.orElse(null));
  }

  /** A name that derives from the daemon's own socket cannot be HAProxy's, or another daemon's. */
  static Path defaultClusterSocket(Path controlSocket) {
    return Objects.equals(controlSocket.getParent(), DEFAULT_CLUSTER_SOCKET.getParent())
        ? DEFAULT_CLUSTER_SOCKET
        : Path.of(controlSocket + ".haproxy");
  }

  private static Setting<List<String>> patterns(String name, String... fallback) {
    return Setting.list(name, fallback).map(HaproxySection::checkPatterns);
  }

  private static List<String> checkPatterns(
      KindSettings section, String key, List<String> patterns) {
    if (!patterns.stream().allMatch(NAME.asMatchPredicate())) {
      section.wrong(key, "must list each name or pattern separately, without spaces");
    }
    return patterns;
  }

  private static SocketAddress parseAddress(KindSettings section, String key, String value) {
    String text = value.strip().replaceFirst("^(unix|ipv4|ipv6)@", "");
    HostPort tcp = HostPort.parse(text, 1).orElse(null);
    String cause = tcp == null && text.contains(":") ? ", with a port from 1 to 65535" : "";
    try {
      if (tcp != null
          && (tcp.host().equals("localhost") || InetAddresses.isInetAddress(tcp.host()))) {
        return new InetSocketAddress(InetAddress.getAllByName(tcp.host())[0], tcp.port());
      }
      if (text.startsWith("/") && Bytes.utf8(text).length() <= MAX_PATH_BYTES) {
        return UnixDomainSocketAddress.of(text);
      }
    } catch (UnknownHostException | IllegalArgumentException e) {
      cause = " (" + e.getMessage() + ")";
    }
    section.wrong(
        key,
        "must be an absolute path of at most %d bytes, or an address such as \"127.0.0.1:10000\"%s"
            .formatted(MAX_PATH_BYTES, cause));
    // The key keeps two rejected settings from seeming to be the same address.
    return UnixDomainSocketAddress.of("/" + key);
  }

  /** Returns HAProxy's default for localpeer, without the DNS lookup that the JDK would make. */
  private static String readHostName(KindSettings section) {
    try {
      return Files.readAllLines(Path.of("/proc/sys/kernel/hostname")).get(0);
    } catch (IOException e) {
      PEER_NAME.reject(
          section, "must be set, because the host name cannot be read: " + e.getMessage());
      return "";
    }
  }
}
