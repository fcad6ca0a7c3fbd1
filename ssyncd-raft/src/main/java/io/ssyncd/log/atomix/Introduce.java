package io.ssyncd.log.atomix;

import io.ssyncd.log.SharedKey;
import io.ssyncd.log.atomix.net.Visit;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Optional;

/**
 * The client for join requests. A host with an empty or outdated Raft log uses it to ask a running
 * member whether it may join.
 *
 * <p>This type is internal. It stays public for compatibility, and new programs should not use it.
 */
public final class Introduce {
  private Introduce() {}

  /**
   * Sends a join request, and blocks for at most a few seconds.
   *
   * @param who the join request that describes this host
   * @param to the address of a running member
   * @param key the shared key that both hosts must have, if any
   * @throws IOException if the request fails; the message is suitable for an operator
   */
  public static Introduced ask(Introduction who, InetSocketAddress to, Optional<SharedKey> key)
      throws IOException {
    InetAddress from = InetAddress.getByName(who.address().host());
    byte[] answer = Visit.ask(who.name(), from, to, key, who.encode());
    try {
      return Introduced.decode(answer);
    } catch (IllegalArgumentException e) {
      throw new IOException("the join request got an invalid response: " + e.getMessage(), e);
    }
  }
}
