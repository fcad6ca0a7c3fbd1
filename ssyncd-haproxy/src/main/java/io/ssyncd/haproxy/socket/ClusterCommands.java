package io.ssyncd.haproxy.socket;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.admin.CliCall;
import io.ssyncd.haproxy.admin.CliCommand;
import io.ssyncd.haproxy.admin.CliResponse;
import io.ssyncd.haproxy.admin.RefusedCommandException;
import io.ssyncd.haproxy.override.Broadcast;
import io.ssyncd.haproxy.override.OverrideEndpoint;
import io.ssyncd.haproxy.override.OverrideKind;
import io.ssyncd.haproxy.override.ServerChanges;
import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.node.runtime.MemberRuntime;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the changing commands of all clients, one at a time. Those for tables and the momentary ones
 * go to each reachable balancer directly. Thread-safe.
 *
 * <pre>
 * request:  REQUEST_TYPE | words
 * response: see Broadcast
 * </pre>
 */
public final class ClusterCommands {
  public static final byte REQUEST_TYPE = 7;

  private static final Duration TIMEOUT = Duration.ofSeconds(5);
  private static final int MAX_QUEUED = 128;
  private static final Logger log = LoggerFactory.getLogger(ClusterCommands.class);

  private final MemberRuntime runtime;
  private final LocalHaproxy haproxy;
  private final TableChanges tables;
  private final PeerEndpoints peers;
  private final Lock lock;
  private final ExecutorService responder;

  ClusterCommands(
      MemberRuntime runtime, LocalHaproxy haproxy, TableChanges tables, PeerEndpoints peers) {
    this.runtime = runtime;
    this.haproxy = haproxy;
    this.tables = tables;
    this.peers = peers;
    this.lock = runtime.newLock();
    this.responder = runtime.newPool("ssyncd-haproxy-relay", 1, MAX_QUEUED);
  }

  CliResponse execute(CommandType type, CliCall call, Runnable onSlowCommit)
      throws IOException, InterruptedException, RefusedCommandException {
    if (!lock.tryLock(OverrideEndpoint.SLOW_COMMIT.toNanos(), TimeUnit.NANOSECONDS)) {
      onSlowCommit.run();
      lock.lockInterruptibly();
    }
    OverrideEndpoint.Outcome outcome;
    try {
      if (type == CommandType.TABLE || type == CommandType.MOMENTARY) {
        return type == CommandType.TABLE ? changeTable(call) : runOnce(call);
      }
      outcome =
          endpoint(
                  type == CommandType.SERVER
                      ? OverrideKind.SERVERS
                      : type == CommandType.MAP ? OverrideKind.MAPS : OverrideKind.CERTIFICATES)
              .execute(call, onSlowCommit);
    } finally {
      lock.unlock();
    }
    return outcome.await();
  }

  private OverrideEndpoint endpoint(OverrideKind kind) throws RefusedCommandException {
    return OverrideEndpoint.find(peers, kind)
        .orElseThrow(
            () ->
                new RefusedCommandException(
                    "the replication of " + kind.recordKind().word() + " is stopped or starting"));
  }

  private CliResponse runOnce(CliCall call)
      throws IOException, InterruptedException, RefusedCommandException {
    if (!peers.hasQuorum()) {
      throw new RefusedCommandException("this member has no quorum");
    }
    CliCommand portable;
    String response;
    try (AdminSocket socket = haproxy.open()) {
      portable = ServerChanges.withIdentity(socket, call.command());
      response = call.runOn(socket);
    }
    return new CliResponse(response, response.isBlank() ? broadcast(call, portable) : List.of());
  }

  private CliResponse changeTable(CliCall call)
      throws IOException, InterruptedException, RefusedCommandException {
    TableChanges.Commit commit;
    String response;
    try (AdminSocket socket = haproxy.open()) {
      socket.expectLargeCommands(TIMEOUT);
      commit = tables.prepare(socket, call.command());
      response = call.runOn(socket);
    }
    if (!response.isBlank()) {
      return CliResponse.of(response);
    }
    List<String> notes = new ArrayList<>(broadcast(call, call.command()));
    if (!peers.hasQuorum()) {
      notes.add("The change is not committed, because this member has no quorum.");
    } else if (!commit.run(peers)) {
      notes.add(
          "The change is in force, but the outcome of its commit is unknown. Repeat the command.");
    }
    return new CliResponse(response, notes);
  }

  private List<String> broadcast(CliCall call, CliCommand command) throws InterruptedException {
    log.info("User {} has sent \"{}\" to all balancers.", call.user(), command);
    FieldWriter request = new FieldWriter().writeU8(REQUEST_TYPE);
    request.writeAll(command.words(), request::writeLatin1);
    List<String> notes = new ArrayList<>();
    Broadcast.ask(runtime, peers, request.toByteArray(), TIMEOUT, /* repeatable= */ false)
        .forEach(
            (member, reason) -> notes.add(member + " has not run the command: " + reason + "."));
    return notes;
  }

  /** Runs another balancer's command. Never blocks. */
  CompletableFuture<byte[]> respond(byte[] request) {
    FieldReader from = new FieldReader("the request", request, 1, request.length - 1);
    CliCommand command = new CliCommand(from.readAll(from::readLatin1), null);
    try {
      return CompletableFuture.supplyAsync(
          () -> Broadcast.response(runForPeer(command)), responder);
    } catch (RejectedExecutionException e) {
      return CompletableFuture.completedFuture(Broadcast.response("too many commands wait for it"));
    }
  }

  /** Returns why the command has failed, or an empty text. */
  private String runForPeer(CliCommand command) {
    CommandType type = CommandType.of(command);
    if (type != CommandType.TABLE && type != CommandType.MOMENTARY) {
      return "its release does not know the command";
    }
    try {
      TableChanges.Commit commit = unused -> true;
      String response;
      try (AdminSocket socket = haproxy.open()) {
        socket.expectLargeCommands(TIMEOUT);
        if (type == CommandType.TABLE) {
          commit = tables.prepareRelayed(socket, command);
          response = socket.call(command.encode());
        } else {
          response = socket.call(ServerChanges.withLocalName(socket, command).encode());
        }
      }
      return response.isBlank() && peers.hasQuorum() && !commit.run(peers)
          ? "the outcome of its commit is unknown"
          : response.strip().replaceFirst("\\.$", "");
    } catch (IOException | RefusedCommandException e) {
      return "its HAProxy is not usable (" + e.getMessage() + ")";
    } catch (InterruptedException closing) {
      Thread.currentThread().interrupt();
      return "its daemon is stopping";
    }
  }

  void close() {
    responder.shutdownNow();
  }
}
