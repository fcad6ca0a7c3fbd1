package io.ssyncd.log.atomix.pair;

import io.ssyncd.log.SharedKey;
import io.ssyncd.log.atomix.net.ClusterJoinClient;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Optional;

/**
 * Introduces this host to a cluster by sending a join request to a running member. A host sends
 * this request if its Raft log is empty or outdated.
 */
public final class Introduce {
  private Introduce() {}

  /**
   * Sends a join request, and blocks for at most a few seconds.
   *
   * @param request the join request that describes this host
   * @param to the address of a running member
   * @param key the shared key that both hosts must have, if any
   * @throws IOException if the request fails; the message is suitable for an operator
   */
  public static Introduced ask(Introduction request, InetSocketAddress to, Optional<SharedKey> key)
      throws IOException {
    InetAddress from = InetAddress.getByName(request.address().host());
    byte[] response =
        ClusterJoinClient.sendJoinRequest(request.name(), from, to, key, request.encode());
    try {
      return Introduced.decodeJoinResponse(response);
    } catch (IllegalArgumentException e) {
      throw new IOException("the join request got an invalid response: " + e.getMessage(), e);
    }
  }
}
