package io.ssyncd.node.vip;

import java.io.IOException;
import java.net.InetAddress;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Finds the reasons against the VIP that keepalived does not report: it was killed, or its
 * interface went down while it was in FAULT already. One thread polls; any thread reads.
 */
final class HostObstacles {
  private final VipWatch.Host host;
  private final List<InetAddress> addresses;

  /** Stays false where another program than keepalived moves the VIP. */
  private boolean expectsKeepalived;

  private volatile @Nullable String obstacle;

  /**
   * @param expectsKeepalived whether the configuration shows that keepalived runs in this network
   *     namespace; otherwise it is expected only after it was seen once
   */
  HostObstacles(VipWatch.Host host, List<InetAddress> addresses, boolean expectsKeepalived) {
    this.host = host;
    this.addresses = addresses;
    this.expectsKeepalived = expectsKeepalived;
  }

  /** Returns the reason found by the last poll, or null. */
  @Nullable String obstacle() {
    return obstacle;
  }

  void poll() {
    try {
      obstacle = find();
    } catch (IOException e) {
      obstacle = "the state of the network interfaces cannot be read: " + e.getMessage();
    }
  }

  private @Nullable String find() throws IOException {
    boolean running = host.hasVrrpSocket();
    expectsKeepalived |= running;
    for (InetAddress address : addresses) {
      Optional<String> down = host.downInterface(address);
      if (down.isPresent()) {
        return "the VIP's interface " + down.get() + " is down";
      }
    }
    return expectsKeepalived && !running ? Refusal.NOT_RUNNING : null;
  }
}
