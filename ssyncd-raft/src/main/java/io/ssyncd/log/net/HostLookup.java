package io.ssyncd.log.net;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.List;

/** Resolves host names through the JVM's cache. */
public final class HostLookup {
  private HostLookup() {}

  /** Returns at least one address of the host, the preferred one first. May block for seconds. */
  public static List<InetAddress> resolve(String host) throws UnknownHostException {
    return List.of(InetAddress.getAllByName(host));
  }
}
