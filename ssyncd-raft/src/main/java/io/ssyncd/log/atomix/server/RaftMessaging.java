package io.ssyncd.log.atomix.server;

import io.atomix.cluster.MemberId;
import io.atomix.cluster.messaging.ClusterCommunicationService;
import io.ssyncd.log.atomix.codec.FlushedAppend;
import io.ssyncd.log.atomix.net.Transport;
import io.ssyncd.log.atomix.net.TransportRequestHandler;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Adapts ssyncd's transport to Atomix's messaging interface. Only the methods that the Raft server
 * uses are implemented.
 */
public final class RaftMessaging implements ClusterCommunicationService {
  private static final byte[] NONE = new byte[0];

  private final Transport transport;
  private final Supplier<Duration> timeout;

  /**
   * @param timeout supplies the default timeout for requests that do not specify one
   */
  public RaftMessaging(Transport transport, Supplier<Duration> timeout) {
    this.transport = transport;
    this.timeout = timeout;
  }

  @Override
  public <M, R> CompletableFuture<R> send(
      String subject,
      M message,
      Function<M, byte[]> encoder,
      Function<byte[], R> decoder,
      MemberId to,
      @Nullable Duration requestTimeout) {
    try {
      return transport
          .sendRequest(
              to.id(),
              subject,
              encoder.apply(message),
              requestTimeout == null ? timeout.get() : requestTimeout)
          .thenApply(decoder);
    } catch (RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  @Override
  public <M, R> CompletableFuture<Void> subscribe(
      String subject,
      Function<byte[], M> decoder,
      Function<M, CompletableFuture<R>> handler,
      Function<R, byte[]> encoder) {
    transport.registerHandler(
        subject,
        new TransportRequestHandler() {
          @Override
          public CompletableFuture<byte[]> handle(String from, byte[] payload) {
            return handler.apply(decoder.apply(payload)).thenApply(encoder);
          }

          /**
           * The sender may have lost its log since, so its copy must not count towards a quorum.
           */
          @Override
          public CompletableFuture<byte[]> handleOvertaken(String from, byte[] payload) {
            return handler
                .apply(FlushedAppend.withoutMark(decoder.apply(payload)))
                .thenApply(encoder);
          }
        });
    return CompletableFuture.completedFuture(null);
  }

  @Override
  public void unsubscribe(String subject) {
    transport.unregisterHandler(subject);
  }

  /**
   * Sends a message and discards the response. Atomix uses this only for client session events,
   * which ssyncd never publishes.
   */
  @Override
  public <M> CompletableFuture<Void> unicast(
      String subject, M message, Function<M, byte[]> encoder, MemberId to, boolean reliable) {
    return transport
        .sendRequest(to.id(), subject, encoder.apply(message), timeout.get())
        .thenAccept(response -> {});
  }

  @Override
  public <M> CompletableFuture<Void> subscribe(
      String subject, Function<byte[], M> decoder, Consumer<M> handler, Executor executor) {
    transport.registerHandler(
        subject,
        (from, payload) ->
            CompletableFuture.supplyAsync(
                () -> {
                  handler.accept(decoder.apply(payload));
                  return NONE;
                },
                executor));
    return CompletableFuture.completedFuture(null);
  }

  @Override
  public <M> void broadcast(
      String subject, M message, Function<M, byte[]> encoder, boolean reliable) {
    throw unsupportedMessagingMethodException();
  }

  @Override
  public <M> void broadcastIncludeSelf(
      String subject, M message, Function<M, byte[]> encoder, boolean reliable) {
    throw unsupportedMessagingMethodException();
  }

  @Override
  public <M> void multicast(
      String subject, M message, Function<M, byte[]> encoder, Set<MemberId> to, boolean reliable) {
    throw unsupportedMessagingMethodException();
  }

  @Override
  public <M, R> CompletableFuture<Void> subscribe(
      String subject,
      Function<byte[], M> decoder,
      Function<M, R> handler,
      Function<R, byte[]> encoder,
      Executor executor) {
    throw unsupportedMessagingMethodException();
  }

  @Override
  public <M> CompletableFuture<Void> subscribe(
      String subject,
      Function<byte[], M> decoder,
      BiConsumer<MemberId, M> handler,
      Executor executor) {
    throw unsupportedMessagingMethodException();
  }

  private static UnsupportedOperationException unsupportedMessagingMethodException() {
    return new UnsupportedOperationException(
        "Atomix called a messaging method that ssyncd's Raft transport does not implement");
  }
}
