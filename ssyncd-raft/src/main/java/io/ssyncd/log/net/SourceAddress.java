package io.ssyncd.log.net;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the source address of a member that has a listen address of its own.
 *
 * <p>It prefers the member's address in the member list if that is local, and then the listen
 * address. If neither fits the destination, the kernel chooses.
 */
public final class SourceAddress {
  private SourceAddress() {}

  /**
   * Returns the first candidate that belongs to this host and can reach the target, with port 0.
   * Returns null if the kernel should choose, as behind NAT or a sidecar.
   *
   * @param candidates this member's addresses, starting with those that its peers allow
   */
  public static @Nullable InetSocketAddress choose(List<InetAddress> candidates, InetAddress target)
      throws SocketException {
    for (InetAddress candidate : candidates) {
      if (candidate.getAddress().length == target.getAddress().length
          && (candidate.isLoopbackAddress()
              ? target.isLoopbackAddress()
              : NetworkInterface.getByInetAddress(candidate) != null)) {
        return new InetSocketAddress(candidate, 0);
      }
    }
    return null;
  }
}
