package io.ssyncd.node.vip;

import java.math.BigInteger;
import java.net.InetAddress;
import java.util.List;

/** A network interface of this host that has at least one address. */
public record HostInterface(String name, boolean up, List<Address> addresses) {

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

  boolean isOnSubnetOf(InetAddress other) {
    return addresses.stream().anyMatch(own -> own.isOnSameSubnet(other));
  }
}
