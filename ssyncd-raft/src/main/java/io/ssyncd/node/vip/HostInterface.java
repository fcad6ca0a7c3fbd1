package io.ssyncd.node.vip;

import java.math.BigInteger;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A network interface of this host that has at least one address. */
public record HostInterface(String name, boolean up, List<Address> addresses) {
  private static final Logger log = LoggerFactory.getLogger(HostInterface.class);

  /** An address with the prefix length of its subnet. */
  public record Address(InetAddress ip, int prefixLength) {
    public boolean isOnSameSubnet(InetAddress other) {
      byte[] own = ip.getAddress();
      byte[] its = other.getAddress();
      int hostBits = own.length * Byte.SIZE - prefixLength;
      return own.length == its.length
          && new BigInteger(1, own).xor(new BigInteger(1, its)).bitLength() <= hostBits;
    }
  }

  /**
   * Lists the interfaces of this network namespace. Java also lists an address's label, such as
   * keepalived's {@code label vip}, as an interface, although the kernel has no such device. Like a
   * device that was deleted meanwhile, a label has no flags, and is omitted.
   */
  public static List<HostInterface> listAll() throws SocketException {
    List<HostInterface> all = new ArrayList<>();
    for (NetworkInterface each : Collections.list(NetworkInterface.getNetworkInterfaces())) {
      List<Address> addresses =
          each.getInterfaceAddresses().stream()
              .map(own -> new Address(own.getAddress(), own.getNetworkPrefixLength()))
              .toList();
      try {
        all.add(new HostInterface(each.getName(), each.isUp(), addresses));
      } catch (SocketException e) {
        log.trace("Skipping {}, which is no device.", each.getName(), e);
      }
    }
    return all;
  }

  public boolean isOnSubnetOf(InetAddress other) {
    return addresses.stream().anyMatch(own -> own.isOnSameSubnet(other));
  }
}
