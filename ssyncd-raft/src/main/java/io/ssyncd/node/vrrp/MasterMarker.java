package io.ssyncd.node.vrrp;

import java.net.InetAddress;
import java.net.UnknownHostException;

/**
 * The address that keepalived adds to its MASTER in place of a static floating IP. Unlike a
 * notification, it still shows keepalived's state to a daemon that starts later, and to scripts.
 */
public final class MasterMarker {
  public static final InetAddress ADDRESS = create();

  private MasterMarker() {}

  private static InetAddress create() {
    try {
      return InetAddress.getByAddress(new byte[] {(byte) 169, (byte) 254, 112, 1});
    } catch (UnknownHostException e) {
      throw new AssertionError("Four bytes are an IPv4 address.", e);
    }
  }
}
