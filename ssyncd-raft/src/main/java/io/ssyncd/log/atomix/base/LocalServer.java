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
 * Holds the local Raft server's request handlers, so that this member can call them directly. The
 * server forwards requests to the leader where necessary. Atomix's network client is not used,
 * because it would need timeouts of several seconds to detect a hung server.
 */
public final class LocalServer {
  public volatile Function<OpenSessionRequest, CompletableFuture<OpenSessionResponse>> open =
      notRunningHandler();
  public volatile Function<CloseSessionRequest, CompletableFuture<CloseSessionResponse>> close =
      notRunningHandler();
  public volatile Function<KeepAliveRequest, CompletableFuture<KeepAliveResponse>> keepAlive =
      notRunningHandler();
  public volatile Function<CommandRequest, CompletableFuture<CommandResponse>> command =
      notRunningHandler();
  public volatile Function<JoinRequest, CompletableFuture<JoinResponse>> join = notRunningHandler();
  public volatile Function<LeaveRequest, CompletableFuture<LeaveResponse>> leave =
      notRunningHandler();
  public volatile Function<ReconfigureRequest, CompletableFuture<ReconfigureResponse>> reconfigure =
      notRunningHandler();

  private static <Q, A> Function<Q, CompletableFuture<A>> notRunningHandler() {
    return request ->
        CompletableFuture.failedFuture(new IllegalStateException("the Raft server is not running"));
  }
}
