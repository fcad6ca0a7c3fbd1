package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.ServiceSummaries;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlRequestDispatcher;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.NotPermittedException;
import io.ssyncd.daemon.control.api.OptionalServiceControl;
import io.ssyncd.daemon.control.api.UntrustedText;
import io.ssyncd.daemon.control.cluster.HandoverHandlers;
import io.ssyncd.daemon.control.cluster.MembershipHandlers;
import io.ssyncd.daemon.control.records.DeletionHandlers;
import io.ssyncd.daemon.control.records.FindAndHistoryHandlers;
import io.ssyncd.daemon.control.records.OverrideHandlers;
import io.ssyncd.daemon.control.records.RecordQueryHandlers;
import io.ssyncd.daemon.control.records.ReplicationStartStopHandlers;
import io.ssyncd.daemon.control.records.SnapshotHandlers;
import io.ssyncd.daemon.control.records.StickTableArgument;
import io.ssyncd.daemon.control.records.WriteHandler;
import io.ssyncd.daemon.control.status.StatusHandlers;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.internal.UnknownFarmException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Dispatches each control socket request to the handler of its command, and converts exceptions
 * into error messages and exit codes. To add a command, add a handler to one of the classes that
 * the constructor registers.
 */
public final class ControlDispatcher implements ControlRequestDispatcher {
  private static final Logger log = LoggerFactory.getLogger(ControlDispatcher.class);

  private static final Duration LEADER_WAIT = Duration.ofSeconds(10);
  private static final Duration LEADER_POLL = Duration.ofMillis(50);

  private final Map<String, ControlHandler> byName = new TreeMap<>();

  /**
   * @param quit starts the daemon's shutdown without blocking
   */
  public ControlDispatcher(SyncNode node, Runnable quit) {
    this(node, quit, () -> ServiceSummaries.NONE, () -> false, Duration.ZERO);
  }

  /**
   * Creates a dispatcher for a daemon with optional services.
   *
   * @param quit starts the daemon's shutdown without blocking
   * @param services supplies their part of the response to {@code status}
   * @param extraHandoverTime the extra time that a leadership transfer may take; see {@link
   *     OptionalServiceControl#extraTimeForLeadershipTransfer}
   */
  public ControlDispatcher(
      SyncNode node,
      Runnable quit,
      Supplier<ServiceSummaries> services,
      BooleanSupplier holdsFileSetHistory,
      Duration extraHandoverTime) {
    register(new StatusHandlers(node, services).handlersByName());
    register(new MembershipHandlers(node).handlersByCommand());
    register(new RecordQueryHandlers(node).handlersByName());
    register(new ReplicationStartStopHandlers(node).handlersByCommand());
    Map<String, ControlHandler> deletions = new DeletionHandlers(node).handlersByName();
    register(deletions);
    register(new OverrideHandlers(node).handlersByName());
    register(Map.of("write", new WriteHandler(node, /* pairMode= */ false)));
    register(new SnapshotHandlers(node, holdsFileSetHistory).handlersByName());
    register(new HandoverHandlers(node, extraHandoverTime, quit).handlersByName());
    register(new FindAndHistoryHandlers(node).handlersByCommand());
    for (String name :
        List.of("show", "count", "watch", "clear", "purge", "unban", "write", "find", "history")) {
      boolean deletes = deletions.containsKey(name);
      byName.computeIfPresent(
          name, (same, handler) -> new StickTableArgument(node, deletes, handler));
    }
  }

  /**
   * Creates a dispatcher for pair mode (two members without a configuration file), in which some
   * commands behave as they did in the legacy C++ ssyncd.
   */
  public static ControlDispatcher forPairMode(SyncNode node, Runnable stopDaemon) {
    ControlDispatcher dispatcher = new ControlDispatcher(node, stopDaemon);
    dispatcher.byName.put("write", new WriteHandler(node, /* pairMode= */ true));
    for (String name : Set.of("mode", "show", "count")) {
      dispatcher.byName.computeIfPresent(name, (same, handler) -> waitingForLeader(node, handler));
    }
    return dispatcher;
  }

  /**
   * Wraps a handler, and delays its requests until this member knows the Raft leader. The delay
   * helps scripts that query the member's role immediately after starting the daemon. Requests are
   * delayed only during the first 10 s after startup.
   */
  private static ControlHandler waitingForLeader(SyncNode node, ControlHandler handler) {
    long deadlineNanos = System.nanoTime() + LEADER_WAIT.toNanos();
    AtomicBoolean leaderSeen = new AtomicBoolean();
    return (request, reply) -> {
      while (!leaderSeen.get() && System.nanoTime() - deadlineNanos < 0) {
        if (node.status().leader() == null) {
          Thread.sleep(LEADER_POLL.toMillis());
        } else {
          leaderSeen.set(true);
        }
      }
      handler.handle(request, reply);
    };
  }

  /**
   * Registers handlers by command name. Must be called before the first request.
   *
   * @throws IllegalStateException if a name is already registered
   */
  public void register(Map<String, ControlHandler> handlersByCommand) {
    handlersByCommand.forEach(
        (name, handler) -> {
          if (byName.putIfAbsent(name, handler) != null) {
            throw new IllegalStateException("duplicate control command: " + name);
          }
        });
  }

  @Override
  public void dispatch(ObjectNode request, ControlResponse reply) throws IOException {
    String name = request.path("verb").asText();
    ControlHandler handler = byName.get(name);
    if (handler == null) {
      reply.sendError(
          ExitCode.USAGE, "the daemon does not know the command " + UntrustedText.quote(name));
      return;
    }
    try {
      handler.handle(request, reply);
    } catch (IllegalArgumentException e) {
      reply.sendError(ExitCode.USAGE, String.valueOf(e.getMessage()));
    } catch (UnknownFarmException e) {
      reply.sendError(ExitCode.REFUSED, String.valueOf(e.getMessage()));
    } catch (LogUnavailableException e) {
      reply.sendError(ExitCode.TRY_AGAIN, String.valueOf(e.getMessage()));
    } catch (NotPermittedException e) {
      reply.sendError(ExitCode.NO_PERMISSION, String.valueOf(e.getMessage()));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      reply.sendError(ExitCode.TRY_AGAIN, "the daemon is stopping");
    } catch (RuntimeException e) {
      log.error(
          "The control command {} failed because of an internal error.",
          UntrustedText.quote(name),
          e);
      reply.sendError(
          ExitCode.INTERNAL,
          "the command failed because of an internal error; the daemon's log has the details for a"
              + " bug report");
    }
  }
}
