package io.ssyncd.session;

import java.net.InetAddress;
import java.net.UnknownHostException;

/**
 * Identifies an xt_recent entry by table and client address.
 *
 * @param table the table's name, see {@link Scope#MAX_TABLE_BYTES}
 * @param address the client's address in network byte order: 4 bytes (IPv4) or 16 (IPv6)
 */
public record RecentKey(String table, Bytes address) implements SessionKey, Comparable<RecentKey> {
  public RecentKey {
    if (address.length() != 4 && address.length() != 16) {
      throw new IllegalArgumentException(
          "an IP address must have 4 or 16 bytes, but has " + address.length());
    }
  }

  @Override
  public Scope scope() {
    return Scope.table(table);
  }

  @Override
  public Kind kind() {
    return Kind.RECENT;
  }

  @Override
  public String scopeName() {
    return table;
  }

  @Override
  public int order(SessionKey other) {
    return other instanceof RecentKey that ? compareTo(that) : kind().compareTo(other.kind());
  }

  /**
   * Orders by table and address. Comparable keys keep a {@code HashMap} fast even if clients choose
   * addresses with colliding hashes.
   */
  @Override
  public int compareTo(RecentKey other) {
    int order = table.compareTo(other.table);
    return order != 0 ? order : address.compareTo(other.address);
  }

  /** Returns whether the client address is an IPv6 address. */
  public boolean isIpv6() {
    return address.length() == 16;
  }

  /** Returns the client address in the format of {@link InetAddress#getHostAddress()}. */
  public String addressText() {
    try {
      return InetAddress.getByAddress(address.toArray()).getHostAddress();
    } catch (UnknownHostException e) {
      throw new AssertionError("the IP address does not have 4 or 16 bytes", e);
    }
  }

  @Override
  public String toString() {
    return "recent " + table + " " + addressText();
  }
}
