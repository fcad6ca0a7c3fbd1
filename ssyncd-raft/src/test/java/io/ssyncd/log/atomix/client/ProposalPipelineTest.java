package io.ssyncd.log.atomix.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.RaftError;
import io.atomix.protocols.raft.protocol.CloseSessionResponse;
import io.atomix.protocols.raft.protocol.CommandRequest;
import io.atomix.protocols.raft.protocol.CommandResponse;
import io.atomix.protocols.raft.protocol.KeepAliveResponse;
import io.atomix.protocols.raft.protocol.OpenSessionResponse;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.atomix.base.AppliedIndexTracker;
import io.ssyncd.log.atomix.base.FatalErrorHandler;
import io.ssyncd.log.atomix.base.FlushMonitor;
import io.ssyncd.log.atomix.base.LocalRaftRequestHandlers;
import io.ssyncd.log.atomix.base.ProposalResponse;
import io.ssyncd.log.atomix.base.RaftLogEventCounters;
import io.ssyncd.log.atomix.statemachine.StateMachineAdapter;
import io.ssyncd.log.atomix.statemachine.StateMachineServiceType;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests the proposal pipeline against a stub server: the order of requests, retries, and commands
 * whose outcome is unknown.
 */
class ProposalPipelineTest {
  private static final Duration LONG = Duration.ofSeconds(10);

  private final ScheduledExecutorService thread = Executors.newSingleThreadScheduledExecutor();
  private final ScheduledExecutorService cluster = Executors.newSingleThreadScheduledExecutor();
  private final LocalRaftRequestHandlers server = new LocalRaftRequestHandlers();
  private final List<String> seen = new ArrayList<>();
  private final AtomicLong sessions = new AtomicLong(100);
  private volatile Function<CommandRequest, CompletableFuture<CommandResponse>> commands =
      this::respondWithSuccess;
  private final RaftLogEventCounters counters = new RaftLogEventCounters();
  private ProposalPipeline pipeline;

  @BeforeEach
  void connect() {
    server.open =
        request -> {
          recordRequest("open");
          return CompletableFuture.completedFuture(
              OpenSessionResponse.builder()
                  .withStatus(RaftResponse.Status.OK)
                  .withSession(sessions.incrementAndGet())
                  .withTimeout(10_000)
                  .build());
        };
    server.close =
        request -> {
          recordRequest("close " + request.session());
          return CompletableFuture.completedFuture(
              CloseSessionResponse.builder().withStatus(RaftResponse.Status.OK).build());
        };
    server.keepAlive =
        request -> {
          recordRequest(
              "keep " + request.sessionIds()[0] + " " + request.commandSequenceNumbers()[0]);
          return CompletableFuture.completedFuture(
              KeepAliveResponse.builder()
                  .withStatus(RaftResponse.Status.OK)
                  .withMembers(List.of())
                  .withSessionIds(request.sessionIds())
                  .build());
        };
    server.command =
        request -> {
          recordRequest("command " + request.session() + " " + request.sequenceNumber());
          return commands.apply(request);
        };
    pipeline =
        new ProposalPipeline(
            server,
            MemberId.from("m1"),
            new StateMachineServiceType(
                new StateMachineAdapter(
                    null,
                    new AppliedIndexTracker(Runnable::run),
                    null,
                    new FatalErrorHandler(why -> {}))),
            thread,
            () -> true,
            counters,
            new FlushMonitor(System::nanoTime),
            8,
            Duration.ofSeconds(60));
    pipeline.start();
  }

  @AfterEach
  void disconnect() {
    pipeline.close("the test is over");
    thread.shutdownNow();
    cluster.shutdownNow();
  }

  private synchronized void recordRequest(String what) {
    seen.add(what);
  }

  private synchronized List<String> recordedRequests() {
    return new ArrayList<>(seen);
  }

  private CompletableFuture<CommandResponse> respondWithSuccess(CommandRequest request) {
    return CompletableFuture.completedFuture(ok(request));
  }

  private static CommandResponse ok(CommandRequest request) {
    return CommandResponse.builder()
        .withStatus(RaftResponse.Status.OK)
        .withIndex(1000 + request.sequenceNumber())
        .withResult(request.operation().value())
        .build();
  }

  private static CompletableFuture<CommandResponse> error(RaftError.Type type) {
    return CompletableFuture.completedFuture(
        CommandResponse.builder().withStatus(RaftResponse.Status.ERROR).withError(type).build());
  }

  private CompletableFuture<ProposalResponse.Success> submit(String text, Duration timeout) {
    return pipeline.submit(
        PendingOperation.forProposal(text.getBytes(StandardCharsets.UTF_8), timeout));
  }

  private static ProposalResponse.Success get(CompletableFuture<ProposalResponse.Success> future)
      throws Exception {
    return future.get(10, TimeUnit.SECONDS);
  }

  @Test
  void keepsAtMostOneCommandInFlight() throws Exception {
    AtomicInteger inFlight = new AtomicInteger();
    AtomicInteger most = new AtomicInteger();
    commands =
        request -> {
          most.accumulateAndGet(inFlight.incrementAndGet(), Math::max);
          CompletableFuture<CommandResponse> response = new CompletableFuture<>();
          var unused =
              cluster.schedule(
                  () -> {
                    inFlight.decrementAndGet();
                    response.complete(ok(request));
                  },
                  5,
                  TimeUnit.MILLISECONDS);
          return response;
        };
    List<CompletableFuture<ProposalResponse.Success>> all = new ArrayList<>();
    for (int i = 0; i < 8; i++) {
      all.add(submit("entry", LONG));
    }
    for (int i = 0; i < 8; i++) {
      assertThat(get(all.get(i)).index()).isEqualTo(1001 + i);
    }
    assertThat(most).hasValue(1);
  }

  @Test
  void sendsKeepAliveToNewLeaderBeforeResendingCommand() throws Exception {
    get(submit("one", LONG));
    commands = request -> new CompletableFuture<>();
    CompletableFuture<ProposalResponse.Success> second = submit("two", LONG);
    await().until(() -> recordedRequests().contains("command 101 2"));
    commands = this::respondWithSuccess;
    pipeline.onLeaderChanged();
    assertThat(get(second).index()).isEqualTo(1002);
    assertThat(recordedRequests())
        .endsWith("command 101 1", "command 101 2", "keep 101 1", "command 101 2");
  }

  @Test
  void retriesUnansweredCommandWithSameSequenceNumber() throws Exception {
    AtomicInteger attempts = new AtomicInteger();
    commands =
        request ->
            attempts.incrementAndGet() == 1
                ? new CompletableFuture<>()
                : respondWithSuccess(request);
    assertThat(get(submit("one", LONG)).index()).isEqualTo(1001);
    assertThat(recordedRequests())
        .containsExactly("open", "command 101 1", "keep 101 0", "command 101 1");
  }

  @Test
  void commandTimeoutReplacesTheRaftClientSession() throws Exception {
    commands = request -> new CompletableFuture<>();
    CompletableFuture<ProposalResponse.Success> late = submit("late", Duration.ofMillis(200));
    assertThatThrownBy(() -> get(late))
        .hasCauseInstanceOf(LogUnavailableException.class)
        .hasMessageContaining("may still");
    commands = this::respondWithSuccess;
    get(submit("next", LONG));
    assertThat(recordedRequests())
        .containsExactly("open", "command 101 1", "close 101", "open", "command 102 1");
  }

  @Test
  void commandThatTimesOutInQueueIsReportedAsNotSent() throws Exception {
    commands = request -> new CompletableFuture<>();
    var unused = submit("in flight", LONG);
    CompletableFuture<ProposalResponse.Success> waiting = submit("waiting", Duration.ofMillis(100));
    assertThatThrownBy(() -> get(waiting))
        .hasCauseInstanceOf(LogUnavailableException.class)
        .hasMessageContaining("was not sent");
  }

  @Test
  void resendsCommandInNewClientSessionAfterExpiry() throws Exception {
    commands =
        request ->
            request.session() == 101
                ? error(RaftError.Type.UNKNOWN_SESSION)
                : respondWithSuccess(request);
    assertThat(get(submit("one", LONG)).index()).isEqualTo(1001);
    assertThat(recordedRequests())
        .containsExactly("open", "command 101 1", "open", "command 102 1");
  }

  @Test
  void doesNotResendPossiblyAppliedCommandAfterClientSessionExpiry() throws Exception {
    AtomicInteger attempts = new AtomicInteger();
    commands =
        request ->
            error(
                attempts.incrementAndGet() == 1
                    ? RaftError.Type.COMMAND_FAILURE
                    : RaftError.Type.UNKNOWN_SESSION);
    CompletableFuture<ProposalResponse.Success> possiblyApplied = submit("one", LONG);
    assertThatThrownBy(() -> get(possiblyApplied))
        .hasCauseInstanceOf(LogUnavailableException.class);
    commands = this::respondWithSuccess;
    assertThat(get(submit("two", LONG)).index()).isEqualTo(1001);
    assertThat(recordedRequests()).endsWith("command 102 1");
  }

  @Test
  void retriesWhileServerIsNotReady() throws Exception {
    AtomicInteger attempts = new AtomicInteger();
    commands =
        request ->
            attempts.incrementAndGet() < 5
                ? error(RaftError.Type.ILLEGAL_MEMBER_STATE)
                : respondWithSuccess(request);
    assertThat(get(submit("one", LONG)).index()).isEqualTo(1001);
    assertThat(attempts).hasValue(5);
  }

  @Test
  void nextCommandUsesNewClientSessionAfterProtocolError() throws Exception {
    commands =
        request ->
            request.session() == 101
                ? error(RaftError.Type.PROTOCOL_ERROR)
                : respondWithSuccess(request);
    CompletableFuture<ProposalResponse.Success> broken = submit("broken", LONG);
    CompletableFuture<ProposalResponse.Success> sound = submit("sound", LONG);
    assertThatThrownBy(() -> get(broken)).hasCauseInstanceOf(LogUnavailableException.class);
    assertThat(get(sound).index()).isEqualTo(1001);
    assertThat(recordedRequests())
        .containsExactly("open", "command 101 1", "close 101", "open", "command 102 1");
  }

  @Test
  void fullQueueRejectsNewCommandAndKeepsQueuedOnes() throws Exception {
    commands = request -> new CompletableFuture<>();
    CompletableFuture<ProposalResponse.Success> first = submit("in flight", LONG);
    await().until(() -> recordedRequests().contains("command 101 1"));
    List<CompletableFuture<ProposalResponse.Success>> waiting = new ArrayList<>();
    for (int i = 0; i < 8; i++) {
      waiting.add(submit("waiting", LONG));
    }
    assertThatThrownBy(() -> get(submit("too many", LONG)))
        .hasCauseInstanceOf(RejectedExecutionException.class);
    assertThat(counters.snapshot()).containsEntry("rejected", 1L);
    commands = this::respondWithSuccess;
    pipeline.onLeaderChanged();
    get(first);
    for (CompletableFuture<ProposalResponse.Success> one : waiting) {
      get(one);
    }
  }

  @Test
  void readBarrierIsSentBeforeQueuedProposals() throws Exception {
    commands = request -> new CompletableFuture<>();
    var first = submit("in flight", LONG);
    await().until(() -> recordedRequests().contains("command 101 1"));
    var waiting = submit("waiting", LONG);
    var barrier = pipeline.submit(PendingOperation.forReadBarrier(LONG));
    commands = this::respondWithSuccess;
    pipeline.onLeaderChanged();
    assertThat(get(first).index()).isEqualTo(1001);
    assertThat(get(barrier).index()).isEqualTo(1002);
    assertThat(get(waiting).index()).isEqualTo(1003);
  }

  @Test
  void closeFailsAllPendingCommands() throws Exception {
    commands = request -> new CompletableFuture<>();
    CompletableFuture<ProposalResponse.Success> inFlight = submit("one", LONG);
    CompletableFuture<ProposalResponse.Success> waiting = submit("two", LONG);
    await().until(() -> recordedRequests().contains("command 101 1"));
    pipeline.close("over");
    assertThatThrownBy(() -> get(inFlight)).hasMessageContaining("over");
    assertThatThrownBy(() -> get(waiting)).hasMessageContaining("over");
    assertThatThrownBy(() -> get(submit("three", LONG))).hasMessageContaining("over");
  }
}
