package io.ssyncd.node.feed;

import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.Role;
import io.ssyncd.log.internal.LogMember;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.base.MemberRequest;
import io.ssyncd.node.peer.ClusterAwareEndpoint;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Kind;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Carries requests and one-way messages between the {@link ClusterAwareEndpoint}s of different
 * members. Each is {@code 126 | kind's code u8 | payload}. Thread-safe.
 */
public final class EndpointRequestRouter implements ReplicatedLog.Questions {
  private static final int HEADER_BYTES = 2;

  /** Short against the time after which a silent member counts as unreachable. */
  private static final long REACHABLE_CACHE_NANOS = Duration.ofMillis(100).toNanos();

  private record Reachable(Set<String> names, long atNanos) {}

  private final String self;
  private final ReplicatedLog raft;
  private final LocalFeedRegistry feeds;
  private final MemberRuntime runtime;
  private final boolean encrypted;
  private volatile @Nullable Reachable reachable;
  private volatile PeerEndpoints.@Nullable Deletions deletions;

  public EndpointRequestRouter(MemberContext context, LocalFeedRegistry feeds) {
    this.self = context.name();
    this.raft = context.raft();
    this.feeds = feeds;
    this.runtime = context.runtime();
    this.encrypted = context.config().log().tls().isPresent();
  }

  /** Call before the first endpoint opens. */
  public void setDeletions(PeerEndpoints.Deletions newDeletions) {
    deletions = newDeletions;
  }

  /** Gives a newly opened endpoint access to the other members, if it needs that. */
  public void onOpened(LocalFeed local) {
    local.invokeEndpoint(
        endpoint -> {
          if (endpoint instanceof ClusterAwareEndpoint aware) {
            aware.setPeers(new Peers(local.feed().kind()));
          }
        });
  }

  /** Handles {@link MemberRequest#CALL_ENDPOINT}. */
  @Override
  public CompletableFuture<byte[]> answer(String member, byte[] request) {
    byte[] payload = Arrays.copyOfRange(request, HEADER_BYTES, request.length);
    ClusterAwareEndpoint endpoint = addresseeOf(request);
    return endpoint == null
        ? CompletableFuture.completedFuture(new byte[0])
        : endpoint.respondAsync(member, payload);
  }

  @Override
  public void receive(String member, byte[] message) {
    ClusterAwareEndpoint endpoint = addresseeOf(message);
    if (endpoint != null) {
      endpoint.receive(member, Arrays.copyOfRange(message, HEADER_BYTES, message.length));
    }
  }

  private @Nullable ClusterAwareEndpoint addresseeOf(byte[] request) {
    return Kind.isCode(request[1]) ? feeds.clusterAwareEndpoint(Kind.ofCode(request[1])) : null;
  }

  private final class Peers implements PeerEndpoints {
    private final Kind kind;

    Peers(Kind kind) {
      this.kind = kind;
    }

    @Override
    public Set<String> reachableBalancers() {
      long now = runtime.nanoTime();
      Reachable known = reachable;
      if (known == null || now - known.atNanos() >= REACHABLE_CACHE_NANOS) {
        known =
            new Reachable(Collections.unmodifiableSet(otherBalancers(LogMember::reachable)), now);
        reachable = known;
      }
      return known.names();
    }

    @Override
    public Set<String> otherBalancers() {
      return otherBalancers(member -> true);
    }

    private Set<String> otherBalancers(Predicate<LogMember> filter) {
      Set<String> names = new HashSet<>();
      for (LogMember member : raft.members()) {
        if (filter.test(member) && !member.witness() && !member.name().equals(self)) {
          names.add(member.name());
        }
      }
      return names;
    }

    @Override
    public List<ClusterAwareEndpoint> localEndpoints() {
      return feeds.clusterAwareEndpoints();
    }

    @Override
    public boolean isLeader() {
      return raft.status().role() == Role.LEADER;
    }

    @Override
    public boolean hasQuorum() {
      return raft.status().quorum();
    }

    @Override
    public boolean isEncrypted() {
      return encrypted;
    }

    @Override
    public Deletions deletions() {
      return Objects.requireNonNull(deletions);
    }

    @Override
    public @Nullable String leader() {
      return raft.status().leader();
    }

    @Override
    public CompletableFuture<byte[]> request(String member, byte[] request) {
      return raft.ask(member, withHeader(request));
    }

    @Override
    public void send(String member, byte[] message) {
      raft.send(member, withHeader(message));
    }

    private byte[] withHeader(byte[] payload) {
      return ByteBuffer.allocate(HEADER_BYTES + payload.length)
          .put(MemberRequest.CALL_ENDPOINT.tag())
          .put((byte) kind.code())
          .put(payload)
          .array();
    }
  }
}
