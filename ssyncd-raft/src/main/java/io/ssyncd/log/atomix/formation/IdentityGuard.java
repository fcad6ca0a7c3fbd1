package io.ssyncd.log.atomix.formation;

import io.ssyncd.log.atomix.net.SubjectRouter;
import io.ssyncd.log.atomix.net.TransportRequestHandler;
import io.ssyncd.log.atomix.peers.RaftPeerProber;
import io.ssyncd.log.atomix.roster.ClusterIdentity;
import io.ssyncd.log.atomix.roster.Membership;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/**
 * Refuses every request from a member with another {@link ClusterIdentity}. A member that has an
 * identity sends each subject as {@code SUBJECT@ID}, because the identity can change while its
 * connections are open. Thread-safe.
 */
public final class IdentityGuard implements SubjectRouter {
  private record Suffix(@Nullable ClusterIdentity identity, String text) {}

  private final String self;
  private final Membership membership;
  private final PeerStatePoller poller;
  private final LongAdder refusals = new LongAdder();
  private volatile boolean joined;
  private volatile @Nullable ClusterIdentity awaited;

  /** Every message needs the suffix, and the identity rarely changes. */
  private volatile Suffix lastSuffix = new Suffix(null, "");

  public IdentityGuard(String self, Membership membership, PeerStatePoller poller) {
    this.self = self;
    this.membership = membership;
    this.poller = poller;
  }

  /** Lets a member that waits to join exchange probes with its future cluster. */
  public void awaitCluster(@Nullable ClusterIdentity identity) {
    awaited = identity;
  }

  /** Starts to accept requests other than probes. The stored identity must be final. */
  public void onJoined() {
    joined = true;
  }

  /** Returns how many requests were refused because of their identity. */
  public long refusals() {
    return refusals.sum();
  }

  @SuppressWarnings("ReferenceEquality") // An equal identity only renews the suffix.
  private String suffix(boolean hasJoined) {
    ClusterIdentity identity = hasJoined ? membership.identities().identity() : awaited;
    Suffix known = lastSuffix;
    if (known.identity() != identity) {
      known = new Suffix(identity, identity == null ? "" : "@" + identity.text());
      lastSuffix = known;
    }
    return known.text();
  }

  @Override
  public String toWire(String subject) {
    return subject.equals(StateRequest.SUBJECT) ? subject : subject + suffix(joined);
  }

  @Override
  public @Nullable TransportRequestHandler findHandler(
      String wireSubject, Map<String, TransportRequestHandler> handlers) {
    int at = wireSubject.indexOf('@');
    String subject = at < 0 ? wireSubject : wireSubject.substring(0, at);
    String theirs = wireSubject.substring(subject.length());
    TransportRequestHandler handler = handlers.get(subject);
    if (handler == null || subject.equals(StateRequest.SUBJECT)) {
      return handler;
    }
    if (!joined) {
      return subject.equals(RaftPeerProber.PROBE_SUBJECT) && theirs.equals(suffix(false))
          ? handler
          : (from, payload) -> refuse(self + " has not joined its cluster yet");
    }
    if (theirs.equals(suffix(true))) {
      return handler;
    }
    return (from, payload) ->
        adoptIfFounder(from)
            .thenCompose(
                done -> {
                  if (theirs.equals(suffix(true))) {
                    return handler.handleOvertaken(from, payload);
                  }
                  refusals.increment();
                  return refuse(self + " and " + from + " belong to different clusters");
                });
  }

  /** Learns an identity that the cluster has gained or changed to, but that this member lacks. */
  private CompletableFuture<Void> adoptIfFounder(String sender) {
    return poller
        .poll(List.of(sender), StateRequest.QUERY)
        .thenAccept(
            responses ->
                Optional.ofNullable(responses.get(sender))
                    .map(PeerState::identity)
                    .ifPresent(membership::adoptIfFounder));
  }

  private static CompletableFuture<byte[]> refuse(String reason) {
    return CompletableFuture.failedFuture(new IllegalStateException(reason));
  }
}
