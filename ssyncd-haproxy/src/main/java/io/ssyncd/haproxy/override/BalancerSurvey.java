package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.node.peer.ProposalChannel;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Kind;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Asks all balancers whether a server has reached a {@link DeploymentGoal}, and responds to their
 * requests. Each response comes from a new read of HAProxy. One thread does those reads, so that
 * they use only one connection of {@code stats maxconn}. Thread-safe.
 */
public final class BalancerSurvey {
  /** The kind whose endpoints exchange the requests. */
  public static final Kind KIND = Kind.HAPROXY_SERVER;

  static final int REQUEST_TYPE = 1;
  private static final int MAX_QUEUED = 128;
  private static final Duration TIMEOUT = Duration.ofSeconds(3);

  /** The names are sent to other members. */
  public enum Outcome {
    REACHED,
    PENDING,
    UNKNOWN,
    SKIPPED
  }

  /**
   * @param text the server's condition on one balancer, or why it is unknown
   */
  public record Report(Outcome outcome, String text) {}

  /** See {@link OverrideEndpoint#awaitApplied}. */
  interface Writer {
    boolean awaitApplied(Instant started) throws InterruptedException;
  }

  private final MemberRuntime runtime;
  private final OverrideConfig config;
  private final Writer writer;
  private final ExecutorService reader;
  private final AtomicInteger queued = new AtomicInteger();
  private final AtomicLong refusals = new AtomicLong();
  private volatile boolean used;
  private volatile @Nullable PeerEndpoints peers;
  private volatile @Nullable ProposalChannel channel;

  BalancerSurvey(MemberRuntime runtime, OverrideConfig config, Writer writer) {
    this.runtime = runtime;
    this.reader = runtime.newPool("ssyncd-haproxy-survey", 1, MAX_QUEUED);
    this.writer = writer;
    this.config = config;
  }

  void setPeers(PeerEndpoints newPeers) {
    peers = newPeers;
  }

  void setChannel(ProposalChannel newChannel) {
    channel = newChannel;
  }

  /** See {@link DeploymentGoal#resolve}. Blocks. */
  public Optional<DeploymentGoal> resolve(DeploymentGoal goal)
      throws IOException, InterruptedException {
    try {
      return runtime.await(read(goal::resolve), TIMEOUT);
    } catch (ExecutionException e) {
      throw new IOException(Objects.requireNonNull(e.getCause()).getMessage(), e);
    } catch (TimeoutException e) {
      throw new IOException("HAProxy's admin socket does not respond", e);
    }
  }

  /** Returns a report for each member that is not a witness. Needs no quorum. Blocks. */
  public SortedMap<String, Report> ask(DeploymentGoal goal, Set<String> skipped)
      throws IOException, InterruptedException {
    ProposalChannel cluster = channel;
    PeerEndpoints others = peers;
    if (cluster == null || others == null || !cluster.isCaughtUp()) {
      throw new IOException(
          "this member has not caught up since its start, so it may not know all balancers");
    }
    Set<String> balancers = new TreeSet<>(cluster.balancers());
    if (!balancers.containsAll(skipped) || skipped.containsAll(balancers)) {
      throw new IllegalArgumentException(
          "--skip takes some, but not all, of the balancers " + String.join(", ", balancers));
    }
    balancers.removeAll(skipped);
    byte[] request = goal.encode(new FieldWriter().writeU8(REQUEST_TYPE)).toByteArray();
    Map<String, CompletableFuture<byte[]>> responses = new HashMap<>();
    for (String member : balancers) {
      responses.put(
          member,
          member.equals(cluster.member())
              ? respond(new FieldReader("the request", request, 1, request.length - 1))
              : others.request(member, request));
    }
    SortedMap<String, Report> reports = new TreeMap<>();
    skipped.forEach(member -> reports.put(member, new Report(Outcome.SKIPPED, "skipped")));
    long deadline = runtime.nanoTime() + TIMEOUT.toNanos();
    for (Map.Entry<String, CompletableFuture<byte[]>> response : responses.entrySet()) {
      reports.put(response.getKey(), await(response.getValue(), deadline));
    }
    return reports;
  }

  private Report await(CompletableFuture<byte[]> response, long deadline)
      throws InterruptedException {
    try {
      FieldReader from =
          new FieldReader(
              "the data", runtime.await(response, Duration.ofNanos(deadline - runtime.nanoTime())));
      return from.hasRemaining()
          ? new Report(Outcome.valueOf(from.readUtf8()), from.readUtf8())
          : new Report(
              Outcome.UNKNOWN, "its daemon is starting, or does not replicate server states");
    } catch (ExecutionException | TimeoutException | IllegalArgumentException e) {
      return new Report(Outcome.UNKNOWN, "its daemon does not respond");
    }
  }

  /**
   * Never blocks.
   *
   * @param from the request after its type
   */
  CompletableFuture<byte[]> respond(FieldReader from) {
    return read(socket ->
            writer.awaitApplied(socket.process().started())
                ? DeploymentGoal.decode(from).check(socket)
                : new Report(Outcome.PENDING, "its HAProxy has not received the overrides yet"))
        .exceptionally(e -> new Report(Outcome.UNKNOWN, String.valueOf(e.getMessage())))
        .thenApply(
            report ->
                new FieldWriter()
                    .writeUtf8(report.outcome().name())
                    .writeUtf8(report.text())
                    .toByteArray());
  }

  private interface Query<T> {
    T run(AdminSocket socket) throws IOException, InterruptedException;
  }

  private <T> CompletableFuture<T> read(Query<T> query) {
    CompletableFuture<T> result = new CompletableFuture<>();
    used = true;
    queued.incrementAndGet();
    try {
      reader.execute(
          () -> {
            queued.decrementAndGet();
            try (AdminSocket socket = config.connect(runtime)) {
              result.complete(query.run(socket));
            } catch (IOException | RuntimeException e) {
              result.completeExceptionally(
                  new IOException("HAProxy cannot be read: " + e.getMessage(), e));
            } catch (InterruptedException closing) {
              Thread.currentThread().interrupt();
            }
          });
    } catch (RejectedExecutionException e) {
      queued.decrementAndGet();
      refusals.incrementAndGet();
      result.completeExceptionally(new IOException("too many commands are waiting for HAProxy", e));
    }
    return result;
  }

  /** Returns nothing before the first request. */
  Optional<NodeStatus.QueueStatus> queue() {
    return !used
        ? Optional.empty()
        : Optional.of(
            new NodeStatus.QueueStatus(
                "overrides wait", Math.min(queued.get(), MAX_QUEUED), MAX_QUEUED, refusals.get()));
  }

  /** Unfinished requests time out. */
  void close() {
    reader.shutdownNow();
  }
}
