package io.ssyncd.ctl.status;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.ClientPath;
import io.ssyncd.cli.response.StatusResponse;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import picocli.CommandLine.Command;

/** Implements {@code ssyncdctl health}, which prints the cluster health as one word. */
@Command(
    name = "health",
    description = "Prints the cluster health as one word, for scripts.",
    footer = {
      "",
      "The word is healthy, degraded, no-quorum, not-running or unknown.",
      "Without probes, healthy says nothing about the path to clients.",
      "",
      "Examples:",
      "  ssyncdctl health",
      "  ssyncdctl health >/dev/null || send-alert",
      "",
      "Exit codes: 0 healthy; 1 degraded; 2 no quorum; 3 the daemon is not running; 4",
      "unknown."
    })
public final class HealthCommand extends BaseCommand {
  private static final String[] LABELS_BY_EXIT_CODE = {"healthy", "degraded", "no-quorum"};

  @Override
  protected int run(CliContext context) {
    try {
      DaemonResponse response = StatusCommand.fetchStatus(context);
      String word =
          response.exitCode() < LABELS_BY_EXIT_CODE.length
              ? LABELS_BY_EXIT_CODE[response.exitCode()]
              : "unknown";
      if (context.isJsonOutput()) {
        ObjectNode health = JsonNodeFactory.instance.objectNode();
        health.put("version", 1).put("health", word);
        health.put("clientPath", ClientPath.of(response.as(StatusResponse.class)).state());
        health.set("warnings", response.result().path("warnings"));
        context.printJson(health);
      } else {
        context.printLatin1(word + "\n");
      }
      return response.exitCode();
    } catch (ControlException e) {
      int exit = StatusCommand.exitCodeFor(e);
      String word = exit == ExitCode.NOT_RUNNING ? "not-running" : "unknown";
      if (context.isJsonOutput()) {
        ObjectNode health = JsonNodeFactory.instance.objectNode();
        health.put("version", 1).put("health", word).put("error", e.errorCode());
        health.putArray("warnings");
        context.printJson(health);
      } else {
        context.printLatin1(word + "\n");
      }
      context.printNotice("ssyncdctl: " + e.getMessage());
      return exit;
    }
  }
}
