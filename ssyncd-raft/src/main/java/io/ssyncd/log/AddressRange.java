package io.ssyncd.log;

import com.google.common.primitives.Ints;
import io.ssyncd.log.net.IpLiterals;
import java.net.InetAddress;

/**
 * An IPv4 or IPv6 address range in CIDR notation.
 *
 * @param network any address within the range
 * @param prefix the prefix length in bits
 */
public record AddressRange(InetAddress network, int prefix) {
  public AddressRange {
    if (prefix < 0 || prefix > network.getAddress().length * Byte.SIZE) {
      throw new IllegalArgumentException(
          "/" + prefix + " is not a valid prefix length for " + network.getHostAddress());
    }
  }

  /**
   * Parses a range such as {@code 10.0.0.0/24} or {@code fd00::/8}, or a single IP address.
   *
   * @throws IllegalArgumentException if the text is not a valid address or range
   */
  public static AddressRange parse(String text) {
    int slash = text.indexOf('/');
    String address = slash < 0 ? text : text.substring(0, slash);
    InetAddress network = IpLiterals.parse(address).orElse(null);
    Integer prefix = slash < 0 ? null : Ints.tryParse(text.substring(slash + 1));
    if (network == null || slash >= 0 && prefix == null) {
      throw new IllegalArgumentException("\"" + text + "\" is not an IP address or a CIDR range");
    }
    return new AddressRange(
        network, prefix == null ? network.getAddress().length * Byte.SIZE : prefix);
  }

  /**
   * Returns whether the range contains the address. An IPv6 range never contains an IPv4 address.
   */
  public boolean contains(InetAddress address) {
    byte[] networkBytes = network.getAddress();
    byte[] addressBytes = address.getAddress();
    if (networkBytes.length != addressBytes.length) {
      return false;
    }
    for (int i = 0; i < networkBytes.length; i++) {
      int bits = Math.max(0, Math.min(Byte.SIZE, prefix - i * Byte.SIZE));
      int mask = 0xff00 >> bits & 0xff;
      if (((networkBytes[i] ^ addressBytes[i]) & mask) != 0) {
        return false;
      }
    }
    return true;
  }

  @Override
  public String toString() {
    return network.getHostAddress() + "/" + prefix;
  }
}
