package io.ssyncd.pound.standin;

import java.net.InetAddress;
import java.net.UnknownHostException;

/** Formats backend addresses as Pound does in the content field of a session frame. */
final class PoundAddressFormat {
  /**
   * The address that Pound sends for a Unix socket backend. Pound reads the {@code sockaddr} as a C
   * string, which yields only the address family byte.
   */
  static final String UNIX_SOCKET = "\u0001";

  private static final int GROUPS = 8;

  private PoundAddressFormat() {}

  /**
   * Returns the text that Pound sends for an {@code Address} directive: the resolved IP address in
   * {@code inet_ntop} format. Pound treats an unresolvable name as a Unix socket.
   */
  static String formatBackendAddress(String address) {
    try {
      return formatIp(InetAddress.getByName(address).getAddress());
    } catch (UnknownHostException e) {
      // Like Pound, treat an unresolvable name as a Unix socket path.
      return UNIX_SOCKET;
    }
  }

  private static String formatIp(byte[] address) {
    return address.length == 4 ? formatIpv4(address) : formatIpv6(address);
  }

  private static String formatIpv4(byte[] address) {
    return (address[0] & 0xff)
        + "."
        + (address[1] & 0xff)
        + "."
        + (address[2] & 0xff)
        + "."
        + (address[3] & 0xff);
  }

  /**
   * Formats an IPv6 address. The first longest run of two or more zero groups becomes {@code ::}.
   */
  private static String formatIpv6(byte[] address) {
    int[] groups = new int[GROUPS];
    for (int i = 0; i < GROUPS; i++) {
      groups[i] = (address[2 * i] & 0xff) << 8 | (address[2 * i + 1] & 0xff);
    }
    int from = -1;
    int length = 1;
    for (int i = 0; i < GROUPS; i++) {
      int run = countConsecutiveZeroGroups(groups, i);
      if (run > length) {
        from = i;
        length = run;
      }
    }
    if (from < 0) {
      return joinHexGroups(groups, 0, GROUPS);
    }
    return joinHexGroups(groups, 0, from) + "::" + joinHexGroups(groups, from + length, GROUPS);
  }

  private static int countConsecutiveZeroGroups(int[] groups, int from) {
    int i = from;
    while (i < GROUPS && groups[i] == 0) {
      i++;
    }
    return i - from;
  }

  private static String joinHexGroups(int[] groups, int from, int to) {
    StringBuilder text = new StringBuilder();
    for (int i = from; i < to; i++) {
      text.append(i == from ? "" : ":").append(Integer.toHexString(groups[i]));
    }
    return text.toString();
  }
}
