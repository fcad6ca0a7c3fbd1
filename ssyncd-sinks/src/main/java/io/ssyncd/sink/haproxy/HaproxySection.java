package io.ssyncd.sink.haproxy;

import io.ssyncd.node.HostClock;
import io.ssyncd.session.Bytes;
import io.ssyncd.source.KindSettings;
import io.ssyncd.source.haproxy.HaproxyConfig;
import io.ssyncd.source.nft.MapGlobs;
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
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses the {@code haproxy} section of the configuration. */
public final class HaproxySection {
  static final String NO_TABLES =
      "must list the stick tables to replicate, for example tables = [\"shop*\"]; there is no"
          + " default, because a table of rate limits changes with every request";

  private static final String DEFAULT_PEER = "/var/lib/haproxy/peers.sock";
  private static final Pattern NAME = Pattern.compile("\\p{Graph}{1,255}");

  /** The kernel limits the path of a Unix socket to 108 bytes, and the JDK uses two of them. */
  private static final int MAX_PATH_BYTES = 106;

  private static final Pattern TCP_ADDRESS =
      Pattern.compile(
          "(localhost|\\d{1,3}(?:\\.\\d{1,3}){3}|\\[[\\p{XDigit}:.]+]):([1-9]\\d{0,4})");

  private HaproxySection() {}

  /** Reads the section, and records errors in it. */
  public static HaproxyEndpoints read(KindSettings section, int maxEntries) {
    SocketAddress peer = readPeer(section);
    List<String> tables = section.strings("tables", List.of());
    if (tables.isEmpty() && section.bool("enabled", false)) {
      section.wrong("tables", NO_TABLES);
    }
    if (!tables.stream().allMatch(NAME.asMatchPredicate())) {
      section.wrong("tables", "must list each name or pattern separately, without spaces");
    }
    Optional<String> name = section.string("name");
    if (name.isPresent() && !NAME.matcher(name.get()).matches()) {
      section.wrong("name", "must be HAProxy's localpeer, which contains no spaces");
    }
    return new HaproxyEndpoints(
        new HaproxyConfig(
            peer,
            name.orElseGet(() -> tables.isEmpty() ? "" : readHostName(section)),
            new MapGlobs(tables),
            section.duration(
                "interval", Duration.ofSeconds(1), Duration.ofMillis(10), Duration.ofMinutes(1)),
            section.integer("refresh-percent", 10, 1, 50),
            maxEntries,
            HostClock.system()));
  }

  private static SocketAddress readPeer(KindSettings section) {
    String text = section.string("peer", DEFAULT_PEER).strip().replaceFirst("^unix@", "");
    Matcher tcp = TCP_ADDRESS.matcher(text);
    String cause = "";
    try {
      if (tcp.matches()) {
        InetAddress host = InetAddress.getAllByName(tcp.group(1))[0];
        return new InetSocketAddress(host, Integer.parseInt(tcp.group(2)));
      }
      if (text.startsWith("/") && Bytes.utf8(text).length() <= MAX_PATH_BYTES) {
        return UnixDomainSocketAddress.of(text);
      }
    } catch (UnknownHostException | IllegalArgumentException e) {
      cause = " (" + e.getMessage() + ")";
    }
    section.wrong(
        "peer",
        "must be an absolute path of at most %d bytes, or an address such as \"127.0.0.1:10000\"%s"
            .formatted(MAX_PATH_BYTES, cause));
    return UnixDomainSocketAddress.of(DEFAULT_PEER);
  }

  /** Returns HAProxy's default for localpeer, without the DNS lookup that the JDK would make. */
  private static String readHostName(KindSettings section) {
    try {
      return Files.readAllLines(Path.of("/proc/sys/kernel/hostname")).get(0);
    } catch (IOException e) {
      section.wrong("name", "must be set, because the host name cannot be read: " + e.getMessage());
      return "";
    }
  }
}
