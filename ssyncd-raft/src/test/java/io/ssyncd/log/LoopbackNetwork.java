package io.ssyncd.log;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.concurrent.ThreadLocalRandom;

/**
 * A random, unused /24 range within 127.0.0.0/8, in which all members use the same port. Free ports
 * on 127.0.0.1 are not safe to use, because another test can take a port before a member binds it
 * or while the member is down.
 */
public final class LoopbackNetwork {
  /** The port that every test member listens on. It is below the kernel's ephemeral port range. */
  public static final int PORT = 7777;

  private static final int TRIES = 100;

  private final String prefix;

  private LoopbackNetwork(String prefix) {
    this.prefix = prefix;
  }

  /** Picks a random loopback range whose first address has the test port free. */
  public static LoopbackNetwork findUnused() {
    ThreadLocalRandom random = ThreadLocalRandom.current();
    for (int i = 0; i < TRIES; i++) {
      String prefix = "127." + random.nextInt(1, 255) + "." + random.nextInt(256) + ".";
      if (isFree(prefix + 1)) {
        return new LoopbackNetwork(prefix);
      }
    }
    throw new IllegalStateException("no free loopback addresses for port " + PORT);
  }

  /** Returns the IP address with the given host number, from 1 to 254. */
  public String address(int number) {
    return prefix + number;
  }

  private static boolean isFree(String address) {
    try (ServerSocket probe = new ServerSocket()) {
      probe.bind(new InetSocketAddress(InetAddress.getByName(address), PORT));
      return true;
    } catch (IOException taken) {
      return false;
    }
  }
}
