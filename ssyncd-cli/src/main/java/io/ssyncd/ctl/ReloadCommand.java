package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.cli.Foreign;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Command;

/** {@code reload}. */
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
final class ReloadCommand extends BaseCommand {

  @Override
  protected int run(CliContext context) throws ControlException {
    return context.print(
        context.sendWithProgress(CliContext.newRequest("reload"), "reloading"),
        ReloadCommand::text);
  }

  private static String text(JsonNode result) {
    StringBuilder out = new StringBuilder();
    line(out, "changed: ", result.path("taken"));
    line(out, "needs a restart: ", result.path("restart"));
    result.path("failed").forEach(each -> out.append("failed: " + shown(each) + "\n"));
    if (out.isEmpty()) {
      out.append("No settings have changed.\n");
    }
    result.path("warnings").forEach(each -> out.append("warning: " + shown(each) + "\n"));
    return out.toString();
  }

  private static void line(StringBuilder out, String what, JsonNode keys) {
    List<String> all = new ArrayList<>();
    keys.forEach(key -> all.add(shown(key)));
    if (!all.isEmpty()) {
      out.append(what).append(String.join(", ", all)).append('\n');
    }
  }

  private static String shown(JsonNode text) {
    return Foreign.shown(text.asText());
  }
}
