package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.HandoverResponses.QuitResponse;
import io.ssyncd.cli.response.PingResponse;
import io.ssyncd.cli.response.ResponseJson;
import io.ssyncd.cli.response.ShowModeResponse;
import io.ssyncd.cli.response.StatusResponse;
import io.ssyncd.cli.response.WarningView;
import io.ssyncd.daemon.control.api.ControlRequestDispatcher;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningSubjectNames;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Responds to control socket requests while this daemon cannot take part in its cluster yet, for
 * example while it waits for free disk space or for its join request to be accepted.
 */
public final class WaitingToJoinHandler implements ControlRequestDispatcher {
  private static final JsonNodeFactory JSON = JsonNodeFactory.instance;

  private final String name;
  private final @Nullable String cluster;
  private final String warningCode;
  private final Supplier<String> waitReason;
  private final Runnable quit;
  private final Instant since = Instant.now();

  /**
   * @param cluster the cluster name, or null if not yet known
   * @param warningCode the code of the warning that {@code ssyncdctl status} shows during the wait
   * @param waitReason supplies a message that describes what the daemon is waiting for
   * @param quit called on a quit request, to cancel the wait
   */
  public WaitingToJoinHandler(
      String name,
      @Nullable String cluster,
      String warningCode,
      Supplier<String> waitReason,
      Runnable quit) {
    this.name = name;
    this.cluster = cluster;
    this.warningCode = warningCode;
    this.waitReason = waitReason;
    this.quit = quit;
  }

  @Override
  public void dispatch(ObjectNode request, ControlResponse reply) throws IOException {
    switch (request.path("verb").asText()) {
      case "ping" ->
          reply.sendResult(
              ExitCode.OK,
              new PingResponse(ProcessHandle.current().pid(), Optional.of(waitReason.get())));
      case "mode" -> reply.sendResult(ExitCode.OK, new ShowModeResponse("backup"));
      case "status" -> reply.sendResult(ExitCode.NO_QUORUM, buildPlaceholderStatus());
      case "quit" -> {
        try {
          reply.sendResult(ExitCode.OK, QuitResponse.ofThisProcess(Duration.ZERO));
        } finally {
          quit.run();
        }
      }
      default -> reply.sendError(ExitCode.TRY_AGAIN, waitReason.get());
    }
  }

  /**
   * Returns some of the fields of a {@link StatusResponse}, with placeholder values because no
   * cluster state is known. The other fields stay absent.
   */
  private ObjectNode buildPlaceholderStatus() {
    ObjectNode node = JSON.objectNode().put("version", 1).put("node", name);
    node.put("role", "candidate").put("state", "FOLLOWER").put("stateSince", since.toString());
    node.putNull("leader").put("cluster", cluster).putNull("clusterIdentity");
    node.put("term", 0).put("epoch", 0).put("quorum", false).put("inSync", false);
    node.put("commitIndex", 0).put("appliedIndex", 0).putNull("digest");
    node.putArray("members");
    node.set("sessions", ResponseJson.writeValue(StatusResponse.groupByKind(Map.of())));
    node.putArray("sinks");
    node.putArray("sources");
    node.putArray("queues");
    Warning warning =
        WarningSubjectNames.withDefaultMemberAndSubject(
            new Warning(warningCode, waitReason.get()), name);
    node.putArray("warnings").add(ResponseJson.write(WarningView.of(warning)));
    return node;
  }
}
