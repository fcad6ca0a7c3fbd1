package io.ssyncd.log.atomix.net;

import java.util.concurrent.CompletableFuture;

/**
 * Handles the incoming requests with one message subject. Called on a network thread, so it must
 * not block.
 */
@FunctionalInterface
public interface TransportRequestHandler {
  /**
   * Handles one request.
   *
   * @param from the requesting member's name from its handshake
   * @param payload the request body, which the handler may retain
   * @return the response body; a failure is sent to the requester as text
   */
  CompletableFuture<byte[]> handle(String from, byte[] payload);

  /**
   * Handles a request that later requests of the same member may have overtaken, even those of its
   * next process.
   */
  default CompletableFuture<byte[]> handleOvertaken(String from, byte[] payload) {
    return handle(from, payload);
  }
}
