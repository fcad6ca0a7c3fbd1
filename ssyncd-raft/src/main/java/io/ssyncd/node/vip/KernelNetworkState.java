package io.ssyncd.node.vip;

import java.io.IOException;
import java.math.BigInteger;
import java.net.InetAddress;
import java.net.InterfaceAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Reads the state of this network namespace from the kernel. It needs no privileges. */
final class KernelNetworkState implements VipWatch.HostNetworkState {
  private static final List<Path> RAW_SOCKETS =
      List.of(Path.of("/proc/net/raw"), Path.of("/proc/net/raw6"));

  /**
   * Matches a VRRP socket in /proc/net/raw and captures its rx_queue column. A raw socket's local
   * port is its IP protocol: 0x70 is VRRP, and 0x33 is VRRP in AH.
   */
  private static final Pattern VRRP_SOCKET =
      Pattern.compile("(?m)^ *\\d+: [0-9A-F]+:00(?:70|33) \\S+ \\S+ [0-9A-F]+:([0-9A-F]+) ");

  @Override
  public boolean hasAddress(InetAddress address) throws SocketException {
    return NetworkInterface.getByInetAddress(address) != null;
  }

  @Override
  public OptionalLong unreadBytesInVrrpSockets() throws IOException {
    OptionalLong unread = OptionalLong.empty();
    for (Path table : RAW_SOCKETS) {
      Matcher socket = VRRP_SOCKET.matcher(Files.exists(table) ? Files.readString(table) : "");
      while (socket.find()) {
        long queue = Long.parseLong(socket.group(1), 16);
        unread = OptionalLong.of(Math.max(queue, unread.orElse(0)));
      }
    }
    return unread;
  }

  @Override
  public Optional<String> findDownInterface(InetAddress address) throws SocketException {
    Optional<String> down = Optional.empty();
    for (NetworkInterface each : Collections.list(NetworkInterface.getNetworkInterfaces())) {
      if (each.getInterfaceAddresses().stream().anyMatch(own -> isOnSubnet(address, own))) {
        if (each.isUp()) {
          return Optional.empty();
        }
        down = Optional.of(each.getName());
      }
    }
    return down;
  }

  private static boolean isOnSubnet(InetAddress address, InterfaceAddress interfaceAddress) {
    byte[] one = address.getAddress();
    byte[] other = interfaceAddress.getAddress().getAddress();
    int hostBits = one.length * Byte.SIZE - interfaceAddress.getNetworkPrefixLength();
    return one.length == other.length
        && new BigInteger(1, one).xor(new BigInteger(1, other)).bitLength() <= hostBits;
  }
}
