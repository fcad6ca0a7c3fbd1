package io.ssyncd.log.atomix.base;

import io.atomix.protocols.raft.protocol.CloseSessionRequest;
import io.atomix.protocols.raft.protocol.CloseSessionResponse;
import io.atomix.protocols.raft.protocol.CommandRequest;
import io.atomix.protocols.raft.protocol.CommandResponse;
import io.atomix.protocols.raft.protocol.JoinRequest;
import io.atomix.protocols.raft.protocol.JoinResponse;
import io.atomix.protocols.raft.protocol.KeepAliveRequest;
import io.atomix.protocols.raft.protocol.KeepAliveResponse;
import io.atomix.protocols.raft.protocol.LeaveRequest;
import io.atomix.protocols.raft.protocol.LeaveResponse;
import io.atomix.protocols.raft.protocol.OpenSessionRequest;
import io.atomix.protocols.raft.protocol.OpenSessionResponse;
import io.atomix.protocols.raft.protocol.ReconfigureRequest;
import io.atomix.protocols.raft.protocol.ReconfigureResponse;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * Holds the request handlers of the Raft server in this process, so that this member can submit
 * requests by a direct method call. The server forwards requests to the leader where necessary.
 *
 * <p>This replaces Atomix's network client, which takes several seconds to detect a hung server.
 */
public final class LocalRaftRequestHandlers {
  public volatile Function<OpenSessionRequest, CompletableFuture<OpenSessionResponse>> open =
      serverNotRunningHandler();
  public volatile Function<CloseSessionRequest, CompletableFuture<CloseSessionResponse>> close =
      serverNotRunningHandler();
  public volatile Function<KeepAliveRequest, CompletableFuture<KeepAliveResponse>> keepAlive =
      serverNotRunningHandler();
  public volatile Function<CommandRequest, CompletableFuture<CommandResponse>> command =
      serverNotRunningHandler();
  public volatile Function<JoinRequest, CompletableFuture<JoinResponse>> join =
      serverNotRunningHandler();
  public volatile Function<LeaveRequest, CompletableFuture<LeaveResponse>> leave =
      serverNotRunningHandler();
  public volatile Function<ReconfigureRequest, CompletableFuture<ReconfigureResponse>> reconfigure =
      serverNotRunningHandler();

  private static <Q, A> Function<Q, CompletableFuture<A>> serverNotRunningHandler() {
    return request ->
        CompletableFuture.failedFuture(new IllegalStateException("the Raft server is not running"));
  }
}
