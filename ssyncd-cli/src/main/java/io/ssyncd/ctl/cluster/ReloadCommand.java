package io.ssyncd.ctl.cluster;

import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.cli.response.ReloadResponse;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import java.util.List;
import picocli.CommandLine.Command;

/** Implements {@code ssyncdctl reload}, which makes the daemon reload its configuration file. */
@Command(
    name = "reload",
    description = "Makes the daemon reload its configuration file.",
    footer = {
      "",
      "The daemon applies the settings that can change at run time, and lists the keys",
      "that need a restart. If the file has an error, no setting changes.",
      "",
      "Examples:",
      "  ssyncdctl reload   run after you edit ssyncd.conf",
      "",
      "Exit codes: 0 success; 65 a setting could not be applied; 78 the file has an",
      "error."
    })
public final class ReloadCommand extends BaseCommand {

  @Override
  protected int run(CliContext context) throws ControlException {
    return context.sendAndPrint(
        CliContext.newRequest("reload"),
        "reloading",
        ReloadResponse.class,
        ReloadCommand::formatResult);
  }

  private static String formatResult(ReloadResponse result) {
    StringBuilder out = new StringBuilder();
    appendKeyList(out, "changed: ", result.taken());
    appendKeyList(out, "needs a restart: ", result.restart());
    result.failed().forEach(each -> out.append("failed: " + TerminalEscaper.escape(each) + "\n"));
    if (out.isEmpty()) {
      out.append("No settings have changed.\n");
    }
    result
        .warnings()
        .forEach(each -> out.append("warning: " + TerminalEscaper.escape(each) + "\n"));
    return out.toString();
  }

  private static void appendKeyList(StringBuilder out, String label, List<String> keys) {
    if (!keys.isEmpty()) {
      out.append(label).append(TerminalEscaper.escape(String.join(", ", keys))).append('\n');
    }
  }
}
