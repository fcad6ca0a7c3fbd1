package io.ssyncd.node.service;

import io.ssyncd.log.Committed;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.Role;
import io.ssyncd.log.collect.Lists;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.node.ClusterLink;
import io.ssyncd.node.ClusterService;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.base.LeaderTerm;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.base.Proposer;
import io.ssyncd.node.internal.UnconfiguredService;
import io.ssyncd.node.members.ClusterMemberView;
import io.ssyncd.node.peer.OutvotedListener;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.vip.VipWatch;
import io.ssyncd.session.Bytes;
import io.ssyncd.table.TableView;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The registry of cluster services: additional state machines, such as file sets and datasets, that
 * share the Raft log. Thread-safe.
 */
public final class ClusterServiceRegistry {
  /**
   * The maximum number of configured services. The number is limited because each service adds its
   * status to the member's status message, which has a maximum size. It leaves room for one plug-in
   * beside file sets, datasets and shared directories.
   */
  public static final int MAX_SERVICES = 4;

  private static final Logger log = LoggerFactory.getLogger(ClusterServiceRegistry.class);

  private final MemberRuntime runtime;
  private final SortedMap<Integer, ClusterService> services = new TreeMap<>();

  /** The services other than an {@link UnconfiguredService}. Only these are announced. */
  private final SortedMap<Integer, ClusterService> configured = new TreeMap<>();

  private final SortedMap<Integer, Bytes> statusMessages = new ConcurrentSkipListMap<>();

  /**
   * @throws IllegalArgumentException if there are too many services, or a service code is invalid
   *     or duplicated
   */
  public ClusterServiceRegistry(MemberRuntime runtime, List<ClusterService> all) {
    this.runtime = runtime;
    for (ClusterService service : all) {
      int code = service.code();
      if (code < EntryCodec.FIRST_SERVICE || code > 255 || services.put(code, service) != null) {
        throw new IllegalArgumentException(
            "the cluster service code " + code + " is invalid or already in use");
      }
      if (!(service instanceof UnconfiguredService)) {
        configured.put(code, service);
      }
    }
    if (configured.size() > MAX_SERVICES) {
      throw new IllegalArgumentException(
          configured.size() + " cluster services are registered, but the limit is " + MAX_SERVICES);
    }
  }

  public SortedMap<Integer, ClusterService> servicesByCode() {
    return Collections.unmodifiableSortedMap(services);
  }

  /** Returns the codes that this member reports to the others. */
  public Set<Integer> configuredCodes() {
    return Collections.unmodifiableSet(configured.keySet());
  }

  public SortedMap<Integer, Bytes> statusMessagesByServiceCode() {
    return statusMessages;
  }

  /** Starts each service and gives it access to the cluster. Call before the Raft log starts. */
  public void start(
      MemberContext context, Proposer proposer, ClusterMemberView members, VipWatch vip) {
    services.forEach(
        (code, service) -> service.start(linkFor(code, context, proposer, members, vip)));
  }

  /** Returns the handler of the service with the given code, if this member has that service. */
  public Optional<ReplicatedLog.Questions> findHandler(byte code) {
    return Optional.ofNullable(services.get(code & 0xFF))
        .map(
            service ->
                (from, request) ->
                    service.answer(from, Arrays.copyOfRange(request, 1, request.length)));
  }

  /**
   * Notifies all services that this member leads. The future completes when all are ready; see
   * {@link ClusterService#promoted}.
   */
  public CompletableFuture<Void> notifyAllServicesOfPromotion(LeaderTerm leaderTerm) {
    return invokeOnAllServices(service -> notifyServiceOfPromotion(service, leaderTerm));
  }

  /**
   * Returns the failover readiness of every resource that the services replicate, such as a file
   * set or a dataset, keyed by the resource's name.
   */
  public Map<String, Readiness> readiness() {
    Map<String, Readiness> subjects = new TreeMap<>();
    services.values().forEach(service -> subjects.putAll(service.readiness()));
    return subjects;
  }

  /**
   * Returns how far the member's copies of the services' data, such as file sets and datasets, lag
   * behind. The result is the sum of {@link ClusterService#lag} over all services.
   */
  public long totalReplicationLagOf(String member) {
    return Lists.sum(services.values(), service -> service.lag(member));
  }

  /** Notifies each service that is an {@link OutvotedListener}. */
  public void setOutvoted(boolean outvoted) {
    for (ClusterService service : services.values()) {
      if (service instanceof OutvotedListener listener) {
        listener.setOutvoted(outvoted);
      }
    }
  }

  /** Transfers leadership, running each service's hooks before and after the transfer. */
  public CompletableFuture<Void> transferLeadershipAndNotifyServices(
      ReplicatedLog raft, String successor) {
    return transferAfter(
        invokeOnAllServices(service -> service.beforeTransfer(successor)), raft, successor);
  }

  /**
   * Like {@link #transferLeadershipAndNotifyServices}, but goes ahead if a service's preparation
   * fails or exceeds the limit.
   */
  public CompletableFuture<Void> transferLeadershipWithin(
      Duration limit, ReplicatedLog raft, String successor) {
    return transferAfter(
        runtime
            .orTimeout(invokeOnAllServices(service -> service.beforeTransfer(successor)), limit)
            .exceptionally(
                error -> {
                  log.warn(
                      "Leadership moves to {}, although its datasets may be behind ({}). Check"
                          + " ssyncdctl data for preserved copies.",
                      successor,
                      error.toString());
                  return null;
                }),
        raft,
        successor);
  }

  private CompletableFuture<Void> transferAfter(
      CompletableFuture<Void> preparation, ReplicatedLog raft, String successor) {
    return configured.isEmpty()
        ? raft.transfer(successor)
        : preparation
            .thenCompose(ready -> raft.transfer(successor))
            .thenCompose(led -> invokeOnAllServices(service -> service.afterTransfer(successor)));
  }

  private CompletableFuture<Void> invokeOnAllServices(
      Function<ClusterService, CompletionStage<Void>> step) {
    return CompletableFuture.allOf(
        configured.values().stream()
            .map(service -> step.apply(service).toCompletableFuture())
            .toArray(CompletableFuture[]::new));
  }

  /**
   * Tells one service, such as file sets, that this member has become the leader. The returned
   * future completes when the service has finished its part of the promotion. If the service fails,
   * the future never completes, so the new leader waits until {@code promotion.deadline} has
   * passed.
   */
  private static CompletableFuture<Void> notifyServiceOfPromotion(
      ClusterService service, LeaderTerm leaderTerm) {
    CompletableFuture<Void> promoted;
    try {
      promoted = service.promoted(leaderTerm.firstEntryIndex(), leaderTerm).toCompletableFuture();
    } catch (RuntimeException e) {
      promoted = CompletableFuture.failedFuture(e);
    }
    return promoted.exceptionallyCompose(
        error -> {
          log.error(
              "Cluster service {} failed to start on this new leader.", service.code(), error);
          return new CompletableFuture<>();
        });
  }

  /** Returns one service's access to the Raft log and the other members. */
  private ClusterLink linkFor(
      int code, MemberContext context, Proposer proposer, ClusterMemberView members, VipWatch vip) {
    ReplicatedLog raft = context.raft();
    return new ClusterLink() {
      @Override
      public CompletableFuture<Committed> propose(Bytes content) {
        return proposer.propose(
            EntryCodec.encode(new Entry.Service(code, content)), context.tuning().commandTimeout());
      }

      @Override
      public CompletableFuture<byte[]> ask(String member, Bytes request) {
        ByteBuffer bytes = ByteBuffer.allocate(1 + request.length()).put((byte) code);
        request.writeTo(bytes);
        return raft.ask(member, bytes.array());
      }

      @Override
      public void publish(Bytes statusMessage) {
        if (statusMessage.length() > MAX_NOTICE_BYTES) {
          throw new IllegalArgumentException(
              "a cluster service's status message of "
                  + statusMessage.length()
                  + " bytes exceeds the size limit");
        }
        if (configured.containsKey(code)) {
          statusMessages.put(code, statusMessage);
        }
      }

      @Override
      public SortedMap<String, Bytes> notices() {
        return members.peerStatusMessagesForService(code);
      }

      @Override
      public List<Member> members() {
        return members.asClusterLinkMembers();
      }

      @Override
      public boolean isOutdated(String member) {
        return raft.isOutdated(member);
      }

      @Override
      public Optional<String> host(String member) {
        return raft.members().stream()
            .filter(each -> each.name().equals(member))
            .map(each -> each.address().replaceFirst(":\\d+$", ""))
            .findAny();
      }

      @Override
      public boolean leads() {
        return raft.status().role() == Role.LEADER;
      }

      @Override
      public boolean holdsVip() {
        return vip.holdsVip();
      }

      @Override
      public boolean mayReceiveClients() {
        return vip.mayReceiveClients();
      }

      @Override
      public CompletableFuture<Long> barrier() {
        return raft.barrier();
      }

      @Override
      public long restoredIndex() {
        return raft.restoredIndex();
      }

      @Override
      public Optional<String> clusterIdentity() {
        return raft.identity();
      }

      @Override
      public TableView table() {
        return context.table();
      }
    };
  }
}
