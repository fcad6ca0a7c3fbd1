package io.ssyncd.node.probe;

import io.ssyncd.node.probe.ProbeRound.Listener;
import io.ssyncd.node.vip.HostInterface;
import java.io.BufferedReader;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Reads this host's TCP sockets and networks from the kernel. It needs no privileges. */
final class LocalSockets {
  /** Matches a row of /proc/net/tcp in the state LISTEN, and captures its address and port. */
  private static final Pattern LISTENING =
      Pattern.compile(" *\\d+: ([0-9A-F]{8}|[0-9A-F]{32}):([0-9A-F]{4}) \\S+ 0A ");

  private LocalSockets() {}

  /**
   * @param own the address at which this member is probed, if it has one
   */
  static Listener findListener(InetAddress vip, @Nullable InetAddress own, int port)
      throws IOException {
    List<InetAddress> bound = readListeningAddresses(Path.of("/proc/net/tcp"), port);
    Path ipv6 = Path.of("/proc/net/tcp6");
    if (Files.exists(ipv6)) {
      bound.addAll(readListeningAddresses(ipv6, port));
    }
    if (!covers(bound, vip)) {
      return bound.isEmpty() ? Listener.NONE : Listener.NOT_ON_VIP;
    }
    return own == null || covers(bound, own) ? Listener.VIP_AND_OWN_ADDRESS : Listener.VIP_ONLY;
  }

  /** Returns whether a connection is established or half-open. Reads all of a busy host's. */
  static boolean hasConnection(int localPort, int remotePort) throws IOException {
    // The states are ESTABLISHED and SYN_RECV.
    Pattern wanted =
        Pattern.compile(":%04X [0-9A-F]+:%04X 0[13] ".formatted(localPort, remotePort));
    for (Path table : List.of(Path.of("/proc/net/tcp"), Path.of("/proc/net/tcp6"))) {
      try (Stream<String> rows = Files.exists(table) ? Files.lines(table) : Stream.empty()) {
        if (rows.anyMatch(wanted.asPredicate())) {
          return true;
        }
      }
    }
    return false;
  }

  /** The kernel does not show IPV6_V6ONLY, so the IPv6 wildcard is taken to cover IPv4. */
  private static boolean covers(List<InetAddress> bound, InetAddress address) {
    return bound.stream()
        .anyMatch(
            each ->
                each.equals(address)
                    || (each.isAnyLocalAddress()
                        && each.getAddress().length >= address.getAddress().length));
  }

  /** The kernel lists the listening sockets first, so a busy host's connections are never read. */
  private static List<InetAddress> readListeningAddresses(Path table, int port) throws IOException {
    List<InetAddress> addresses = new ArrayList<>();
    try (BufferedReader rows = Files.newBufferedReader(table)) {
      String unusedHeading = rows.readLine();
      for (String row = rows.readLine(); row != null; row = rows.readLine()) {
        Matcher socket = LISTENING.matcher(row);
        if (!socket.lookingAt()) {
          break;
        }
        if (Integer.parseInt(socket.group(2), 16) == port) {
          addresses.add(parseAddress(socket.group(1)));
        }
      }
    }
    return addresses;
  }

  /** The kernel prints an address as 32-bit words in the host's byte order. */
  private static InetAddress parseAddress(String hex) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(hex.length() / 2).order(ByteOrder.nativeOrder());
    for (int at = 0; at < hex.length(); at += 8) {
      bytes.putInt(Integer.parseUnsignedInt(hex, at, at + 8, 16));
    }
    return InetAddress.getByAddress(bytes.array());
  }

  /** Returns whether this host has an interface on the VIP's subnet that lacks the address. */
  static boolean isOffVipNetwork(InetAddress address, InetAddress vip) throws IOException {
    List<HostInterface> facingClients =
        HostInterface.listAll().stream().filter(each -> each.isOnSubnetOf(vip)).toList();
    return !facingClients.isEmpty()
        && facingClients.stream().noneMatch(each -> each.isOnSubnetOf(address));
  }
}
