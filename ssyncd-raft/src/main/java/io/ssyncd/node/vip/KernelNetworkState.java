package io.ssyncd.node.vip;

import io.ssyncd.log.collect.LastResult;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.vrrp.VrrpReceiver;
import io.ssyncd.node.vrrp.VrrpReceiver.Transport;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads the state of this network namespace from the kernel. Reading needs no privileges. */
final class KernelNetworkState implements VipWatch.HostNetworkState {
  /**
   * Matches a VRRP socket in /proc/net/raw and captures its local port, rx_queue, uid and inode. A
   * raw socket's local port is its IP protocol: 0x70 is VRRP, and 0x33 is VRRP in AH.
   */
  private static final Pattern VRRP_SOCKET =
      Pattern.compile(
          "(?m)^ *\\d+: [0-9A-F]+:00(70|33) \\S+ \\S+ [0-9A-F]+:([0-9A-F]+)(?: +\\S+){2}"
              + " +(\\d+) +\\S+ +(\\d+) ");

  /** Three checks poll these tables, which rarely change. */
  private static final LastResult<String, List<VrrpSocket>> IPV4_SOCKETS =
      new LastResult<>(table -> parseVrrpSockets(table, /* ipv6= */ false));

  private static final LastResult<String, List<VrrpSocket>> IPV6_SOCKETS =
      new LastResult<>(table -> parseVrrpSockets(table, /* ipv6= */ true));

  private static final Logger log = LoggerFactory.getLogger(KernelNetworkState.class);

  private final MemberRuntime runtime;
  private final VmacNeighbours neighbours = new VmacNeighbours();

  KernelNetworkState(MemberRuntime runtime) {
    this.runtime = runtime;
  }

  @Override
  public boolean hasAddress(InetAddress address) throws SocketException {
    return NetworkInterface.getByInetAddress(address) != null;
  }

  @Override
  public OptionalLong unreadBytesInVrrpSockets() throws IOException {
    return unreadBytesByVrrpSocket(Path.of("/proc/self")).values().stream()
        .mapToLong(Long::longValue)
        .max();
  }

  /**
   * Returns the VRRP sockets in the network namespace of a process, by inode number.
   *
   * @param process the process's directory in /proc
   */
  static Map<String, Long> unreadBytesByVrrpSocket(Path process) throws IOException {
    Map<String, Long> unread = new HashMap<>();
    listVrrpSockets(process).forEach(each -> unread.put(each.inode, each.unreadBytes));
    return unread;
  }

  @Override
  public Map<String, Transport> transportsByVrrpSocket() throws IOException {
    Map<String, Transport> transports = new HashMap<>();
    listVrrpSockets(Path.of("/proc/self"))
        .forEach(each -> transports.put(each.inode, each.transport));
    return transports;
  }

  private record VrrpSocket(String inode, Transport transport, long unreadBytes) {}

  private static List<VrrpSocket> listVrrpSockets(Path process) throws IOException {
    List<VrrpSocket> sockets =
        new ArrayList<>(IPV4_SOCKETS.of(readIfPresent(process.resolve("net/raw"))));
    sockets.addAll(IPV6_SOCKETS.of(readIfPresent(process.resolve("net/raw6"))));
    return sockets;
  }

  private static String readIfPresent(Path table) throws IOException {
    return Files.exists(table) ? Files.readString(table) : "";
  }

  /** Omits the sockets with which ssyncd itself listens. */
  private static List<VrrpSocket> parseVrrpSockets(String table, boolean ipv6) {
    List<VrrpSocket> sockets = new ArrayList<>();
    for (Matcher row = VRRP_SOCKET.matcher(table); row.find(); ) {
      if (Long.parseLong(row.group(3)) != VrrpReceiver.SOCKET_OWNER) {
        Transport v4 = row.group(1).equals("33") ? Transport.IPV4_AH : Transport.IPV4;
        sockets.add(
            new VrrpSocket(
                row.group(4), ipv6 ? Transport.IPV6 : v4, Long.parseLong(row.group(2), 16)));
      }
    }
    return List.copyOf(sockets);
  }

  @Override
  public List<HostInterface> interfaces() throws SocketException {
    return HostInterface.listAll();
  }

  @Override
  public void prepareToProbe(InetAddress vip) throws InterruptedException {
    try {
      neighbours.forgetPhysicalAddressOf(vip);
    } catch (IOException e) {
      log.info(
          "Cannot check the ARP entry of the VIP {}, so with use_vmac a probe may reach the"
              + " previous holder: {}",
          vip.getHostAddress(),
          e.getMessage());
    }
  }

  @Override
  public Optional<KeepalivedDumpSource> keepalived() {
    return Optional.of(new KeepalivedDumpReader(runtime));
  }
}
