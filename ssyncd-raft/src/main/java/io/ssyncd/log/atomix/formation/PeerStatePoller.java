package io.ssyncd.log.atomix.formation;

import io.ssyncd.log.atomix.base.FlushMonitor;
import io.ssyncd.log.atomix.net.Transport;
import java.time.Duration;
import java.util.Collection;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Sends a {@link StateRequest} to several members, which may include the local one. */
public final class PeerStatePoller {
  private static final Logger log = LoggerFactory.getLogger(PeerStatePoller.class);
  private static final Duration RESPONSE_TIMEOUT = Duration.ofSeconds(1);

  private final String self;
  private final Transport transport;
  private final FlushMonitor flushes;
  private final Function<StateRequest, CompletableFuture<PeerState>> localHandler;

  public PeerStatePoller(
      String self,
      Transport transport,
      FlushMonitor flushes,
      Function<StateRequest, CompletableFuture<PeerState>> localHandler) {
    this.self = self;
    this.transport = transport;
    this.flushes = flushes;
    this.localHandler = localHandler;
  }

  /** Completes with the responses by member, once each request has succeeded or failed. */
  public CompletableFuture<Map<String, PeerState>> poll(
      Collection<String> members, StateRequest request) {
    Map<String, PeerState> responses = new ConcurrentHashMap<>();
    return CompletableFuture.allOf(
            members.stream()
                .map(
                    member ->
                        send(member, request)
                            .thenAccept(state -> responses.put(member, state))
                            .exceptionally(
                                error -> {
                                  log.trace("{} did not report its state.", member, error);
                                  return null;
                                }))
                .toArray(CompletableFuture[]::new))
        .thenApply(done -> responses);
  }

  private CompletableFuture<PeerState> send(String member, StateRequest request) {
    return member.equals(self)
        ? localHandler.apply(request)
        : transport
            .sendRequest(
                member,
                StateRequest.SUBJECT,
                request.encode(),
                RESPONSE_TIMEOUT.plus(flushes.timers().allowance()))
            .thenApply(PeerState::decode);
  }
}
