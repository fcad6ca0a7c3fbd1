package io.ssyncd.embed;

import io.ssyncd.embed.internal.Command;
import io.ssyncd.embed.internal.History;
import io.ssyncd.embed.internal.LeaseCommand;
import io.ssyncd.embed.internal.ListenerQueue;
import io.ssyncd.embed.internal.MapCommand;
import io.ssyncd.embed.internal.MapLimits;
import io.ssyncd.embed.internal.MapService;
import io.ssyncd.embed.internal.MapState;
import io.ssyncd.embed.internal.RequestPipeline;
import io.ssyncd.embed.internal.TransactionCommand;
import io.ssyncd.log.ReplicaState;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.Warning;
import io.ssyncd.node.internal.StatusPart;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.node.time.ClusterTime;
import io.ssyncd.session.Bytes;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiFunction;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Turns commands into futures and their failures into exceptions, for one member. */
final class MapClient implements StatusPart {
  /** The use of a limit that applies to each transaction. */
  private static final class TransactionLimit {
    final AtomicInteger largest = new AtomicInteger();
    final AtomicLong refusals = new AtomicLong();

    NodeStatus.QueueStatus status(String name, int limit) {
      return new NodeStatus.QueueStatus(name, largest.get(), limit, refusals.get());
    }
  }

  final LongSupplier clock;
  final RequestPipeline pipeline;
  final MapService service;

  /**
   * Runs users' code. Its idle threads end by themselves, so it also works while the member closes.
   */
  final Executor callbackThreads;

  private final ReplicatedLog raft;
  private final MapLimits limits;
  private final AtomicLong entryRefusals = new AtomicLong();
  private final AtomicLong byteRefusals = new AtomicLong();
  private final AtomicLong leaseRefusals = new AtomicLong();
  private final TransactionLimit transactionOperations = new TransactionLimit();
  private final TransactionLimit transactionBytes = new TransactionLimit();

  /** Spares local reads a look at the Raft state. They look only while this says "removed". */
  private volatile boolean removed;

  /** Whether the replica holds everything that it held before the member started. */
  private volatile boolean complete;

  MapClient(
      MemberRuntime runtime,
      Supplier<ClusterTime> time,
      ReplicatedLog raft,
      MapLimits limits,
      Duration timeout,
      NodeLoop timer) {
    this.clock = () -> time.get().millis();
    this.callbackThreads =
        runtime.newPool("ssyncd-callback", Integer.MAX_VALUE, /* maxQueued= */ 0);
    this.raft = raft;
    this.limits = limits;
    this.pipeline =
        new RequestPipeline(
            runtime, time, raft, this::isOutvoted, limits, timeout, callbackThreads, timer);
    this.service = new MapService(pipeline::onApplied);
  }

  History history() {
    return History.of(raft);
  }

  boolean isOutvoted() {
    return service.isOutvoted();
  }

  /** Returns whether the command's condition held. */
  CompletableFuture<Boolean> write(Command command) {
    return submit(command, (result, value) -> result == MapCommand.Result.DONE);
  }

  /** Returns the encoded value. */
  CompletableFuture<Optional<Bytes>> read(MapCommand command) {
    return submit(command, (result, value) -> Optional.ofNullable(value));
  }

  private <T> CompletableFuture<T> submit(
      Command command, BiFunction<MapCommand.Result, @Nullable Bytes, T> mapper) {
    String refusal = findRefusal(command);
    if (refusal != null) {
      return CompletableFuture.failedFuture(failure(command, /* sent= */ false, refusal));
    }
    CompletableFuture<T> future = new CompletableFuture<>();
    pipeline.submit(
        command,
        /* limited= */ true,
        new RequestPipeline.Callback() {
          @Override
          public void onResult(MapCommand.Result result, @Nullable Bytes value) {
            complete = true;
            String full = countAndDescribeIfFull(command, result);
            if (full == null) {
              future.complete(mapper.apply(result, value));
            } else {
              onFailure(/* sent= */ false, full);
            }
          }

          @Override
          public void onFailure(boolean sent, String reason) {
            future.completeExceptionally(failure(command, sent, reason));
          }
        });
    return future;
  }

  private @Nullable String findRefusal(Command command) {
    // Pending requests and expiries may free space first. The state machine decides in that case.
    MapState state = service.state();
    boolean settled = pipeline.isIdle() && !state.hasExpiredEntries(clock) && !isOutvoted();
    if (command instanceof MapCommand single) {
      String tooLarge =
          describeIfTooLarge(
              single.key(), Math.max(single.value().length(), single.expected().length()));
      return tooLarge == null && settled
          ? countAndDescribeIfFull(command, state.evaluate(single, limits))
          : tooLarge;
    }
    if (command instanceof TransactionCommand transaction) {
      String tooLarge = countAndDescribeIfTooLarge(transaction);
      return tooLarge == null && settled
          ? countAndDescribeIfFull(command, state.evaluate(transaction, limits))
          : tooLarge;
    }
    return null;
  }

  private @Nullable String countAndDescribeIfTooLarge(TransactionCommand transaction) {
    if (transaction.operations() > Transaction.MAX_OPERATIONS) {
      transactionOperations.refusals.incrementAndGet();
      return "it has "
          + transaction.operations()
          + " conditions and writes, but the limit is "
          + Transaction.MAX_OPERATIONS;
    }
    for (TransactionCommand.KeyState each : transaction.keys()) {
      String tooLarge = describeIfTooLarge(each.key(), each.valueLength());
      if (tooLarge != null) {
        return tooLarge;
      }
    }
    int bytes = transaction.encodedSize();
    if (bytes > Transaction.MAX_BYTES) {
      transactionBytes.refusals.incrementAndGet();
      return "it has " + bytes + " bytes, but the limit is " + Transaction.MAX_BYTES;
    }
    transactionOperations.largest.accumulateAndGet(transaction.operations(), Math::max);
    transactionBytes.largest.accumulateAndGet(bytes, Math::max);
    return null;
  }

  private static @Nullable String describeIfTooLarge(Bytes key, int valueBytes) {
    if (key.length() > ReplicatedMap.MAX_KEY_BYTES) {
      return "the key has "
          + key.length()
          + " bytes, but the limit is "
          + ReplicatedMap.MAX_KEY_BYTES;
    }
    if (valueBytes > ReplicatedMap.MAX_VALUE_BYTES) {
      return "the value has "
          + valueBytes
          + " bytes, but the limit is "
          + ReplicatedMap.MAX_VALUE_BYTES;
    }
    return null;
  }

  private @Nullable String countAndDescribeIfFull(Command command, MapCommand.Result result) {
    if (result == MapCommand.Result.TOO_MANY_ENTRIES) {
      entryRefusals.incrementAndGet();
      return (command instanceof MapCommand single
              ? "map " + single.map().text() + " has reached"
              : "one of its maps would exceed")
          + " its limit of "
          + limits.maxEntries()
          + " entries (maxEntriesPerMap)";
    }
    if (result == MapCommand.Result.TOO_MANY_BYTES) {
      byteRefusals.incrementAndGet();
      return "the maps would exceed their limit of " + limits.maxBytes() + " bytes (maxTotalBytes)";
    }
    if (result == MapCommand.Result.TOO_MANY_LEASES) {
      leaseRefusals.incrementAndGet();
      return "the cluster has reached its limit of " + ClusterMember.MAX_LEASES + " leases";
    }
    return null;
  }

  private static RuntimeException failure(Command command, boolean sent, String reason) {
    if (command instanceof MapCommand read && read.type() == MapCommand.Type.READ) {
      return new ClusterUnavailableException("The read failed, because " + reason + ".");
    }
    if (command instanceof LeaseCommand) {
      return sent
          ? new OutcomeUnknownException(
              "The lease was not confirmed, because "
                  + reason
                  + ". If it was granted, it is released or expires.")
          : LeaseClient.notGranted(reason);
    }
    String subject = command instanceof TransactionCommand ? "The transaction" : "The write";
    return sent
        ? new OutcomeUnknownException(
            subject + " may or may not take effect, because " + reason + ".")
        : new NotAppliedException(subject + " was not applied, because " + reason + ".");
  }

  /** Returns the local replica, unless it has stopped following the cluster. */
  MapState requireState() {
    String closeReason = pipeline.closeReason().orElse(null);
    if (closeReason != null) {
      throw new IllegalStateException("The map cannot be read, because " + closeReason + ".");
    }
    if (removed && raft.replicaState() == ReplicaState.REMOVED) {
      throw new IllegalStateException(
          "The map cannot be read, because this member is no longer part of the cluster: "
              + pipeline.describeMissingQuorum()
              + ".");
    }
    if (isOutvoted()) {
      throw failure(MapCommand.BARRIER, /* sent= */ false, RequestPipeline.OUTVOTED);
    }
    return service.state();
  }

  /** Like {@link #requireState}, for reads that imply that all other keys are absent. */
  MapState requireCompleteState() {
    boolean wasComplete = isReplicaComplete();
    MapState state = requireState();
    if (!wasComplete) {
      throw incompleteReplica();
    }
    return state;
  }

  static ClusterUnavailableException incompleteReplica() {
    return new ClusterUnavailableException(
        "The read failed, because this member cannot tell which of its stored writes were"
            + " committed until it reaches a leader. This happens after a power failure."
            + " Call awaitLeader(...) first.");
  }

  boolean isReplicaComplete() {
    if (!complete) {
      refreshReplicaState();
    }
    return complete;
  }

  void refreshReplicaState() {
    ReplicaState now = raft.replicaState();
    removed = now == ReplicaState.REMOVED;
    if (!removed && now != ReplicaState.INCOMPLETE) {
      complete = true;
    }
  }

  @Override
  public List<Warning> warnings() {
    return List.of();
  }

  @Override
  public List<NodeStatus.QueueStatus> queues() {
    MapState state = service.state();
    List<ListenerQueue<Bytes>> listeners = service.allListeners();
    List<NodeStatus.QueueStatus> all = new ArrayList<>(pipeline.queues());
    all.add(
        new NodeStatus.QueueStatus(
            "map entries", state.sizeOfLargestMap(), limits.maxEntries(), entryRefusals.get()));
    all.add(
        new NodeStatus.QueueStatus(
            "map bytes", (int) state.bytes(), (int) limits.maxBytes(), byteRefusals.get()));
    all.add(
        new NodeStatus.QueueStatus(
            "map listener bytes",
            listeners.stream().mapToInt(ListenerQueue::backlogBytes).max().orElse(0),
            ListenerQueue.MAX_ORDERED_BYTES,
            listeners.stream().mapToLong(ListenerQueue::overflows).sum()));
    all.add(transactionOperations.status("transaction operations", Transaction.MAX_OPERATIONS));
    all.add(transactionBytes.status("transaction bytes", Transaction.MAX_BYTES));
    all.add(
        new NodeStatus.QueueStatus(
            "leases", state.leases().size(), ClusterMember.MAX_LEASES, leaseRefusals.get()));
    return all;
  }
}
