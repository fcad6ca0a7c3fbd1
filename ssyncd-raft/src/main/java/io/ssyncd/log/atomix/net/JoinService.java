package io.ssyncd.log.atomix.net;

import java.net.InetSocketAddress;
import java.util.concurrent.CompletableFuture;

/**
 * Handles join requests from hosts that are not members yet. The hosts are unauthenticated, except
 * that they have proved possession of the shared key if one is configured. Called on network
 * threads, so it must not block.
 */
@FunctionalInterface
public interface JoinService {
  String SUBJECT = "ssyncd-introduce";

  /**
   * Handles a join request, and returns the encoded response.
   *
   * @param name the name that the host sent in its handshake
   * @param localAddress the local address to which the host connected
   * @param request the encoded join request
   */
  CompletableFuture<byte[]> handleJoinRequest(
      String name, InetSocketAddress localAddress, byte[] request);
}
