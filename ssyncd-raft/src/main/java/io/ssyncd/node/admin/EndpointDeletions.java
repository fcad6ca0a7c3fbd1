package io.ssyncd.node.admin;

import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import java.time.Duration;
import java.util.Collection;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;

/** Gives the endpoints the operators' deletions. Thread-safe. */
public final class EndpointDeletions implements PeerEndpoints.Deletions {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private final MemberRuntime runtime;
  private final OperatorCommands commands;

  public EndpointDeletions(MemberRuntime runtime, OperatorCommands commands) {
    this.runtime = runtime;
    this.commands = commands;
  }

  @Override
  public void clear(Scope scope) throws LogUnavailableException, InterruptedException {
    try {
      var unused = runtime.await(commands.clear(scope.kind(), scope), TIMEOUT);
    } catch (ExecutionException | TimeoutException e) {
      throw new LogUnavailableException("The clear command was not confirmed: " + e, e);
    }
    commands.purges().awaitClears();
  }

  @Override
  public void delete(Collection<SessionKey> keys)
      throws LogUnavailableException, InterruptedException {
    var unused = commands.purges().unban(keys);
  }
}
