package io.ssyncd.daemon.pair;

import java.io.IOException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.nio.file.Files;
import java.nio.file.Path;

/** Looks up this host's name and the local address that routes to another host. */
final class LocalHostInfo {
  private static final Path HOSTNAME_FILE = Path.of("/proc/sys/kernel/hostname");
  private static final int ANY_PORT = 9;

  private LocalHostInfo() {}

  /**
   * Returns the source address that this host would use to reach the given address. No packet is
   * sent.
   *
   * @throws IOException if there is currently no route
   */
  static InetAddress sourceAddressFor(InetAddress destination) throws IOException {
    try (DatagramSocket probe = new DatagramSocket()) {
      probe.connect(new InetSocketAddress(destination, ANY_PORT));
      InetAddress mine = probe.getLocalAddress();
      if (mine.isAnyLocalAddress()) {
        throw new IOException("no route to " + destination.getHostAddress());
      }
      return mine;
    } catch (java.io.UncheckedIOException e) {
      throw new IOException(
          "no route to " + destination.getHostAddress() + ": " + e.getMessage(), e);
    }
  }

  /**
   * Returns whether the address is a loopback address or is currently assigned to a local
   * interface.
   */
  static boolean isLocalAddress(InetAddress address) throws IOException {
    return address.isLoopbackAddress() || NetworkInterface.getByInetAddress(address) != null;
  }

  /** Returns the host name without its domain, converted into a valid member name. */
  static String defaultMemberName() {
    String name;
    try {
      name = Files.readString(HOSTNAME_FILE).strip();
    } catch (IOException e) {
      return "node";
    }
    int dot = name.indexOf('.');
    String first = (dot > 0 ? name.substring(0, dot) : name).replaceAll("[^A-Za-z0-9_-]", "-");
    String trimmed = first.replaceFirst("^[^A-Za-z0-9]+", "");
    String cut = trimmed.length() > 63 ? trimmed.substring(0, 63) : trimmed;
    return cut.isEmpty() ? "node" : cut;
  }
}
