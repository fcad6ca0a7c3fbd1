package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.Exit;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code find}. */
@Command(
    name = "find",
    description = {
      "Shows which backend a client is assigned to, and since when.",
      "The output names the farm, table or map, and the log entry that created the record."
    },
    footer = {
      "",
      "KEY is a session key, or the hidden-... alias from ssyncdctl show.",
      "Write non-printable bytes as \\xNN. Secret keys are never printed. Only root and",
      "the group in control.secrets can search by a secret session key.",
      "",
      "Examples:",
      "  ssyncdctl find 10.0.0.7             find a client by its address",
      "  ssyncdctl find --kind http abc123   find a session by its key",
      "",
      "Exit codes: 0 found; 1 not found; 75 the Raft log cannot be read; 77 not found,",
      "but secret session keys were not searched because you lack permission."
    })
final class FindCommand extends BaseCommand {
  @Mixin private Who where = new Who();

  @Parameters(
      index = "0",
      paramLabel = "KEY|ADDRESS",
      description = "The session key or client address to search for.")
  private String who = "";

  @Override
  protected int run(CliContext context) throws ControlException {
    ObjectNode request = CliContext.newRequest("find").put("who", who);
    where.into(request);
    Answer answer = context.sendLongRunning(request, "reading the Raft log");
    context.warnIfSecretsSkipped(answer.result());
    if (context.isJson()) {
      context.printJson(answer.result());
    } else if (answer.exit() == Exit.NOT_FOUND) {
      context.err().println("ssyncdctl: No record matches that key or address.");
    } else if (answer.exit() == Exit.OK) {
      context.printUtf8(text(answer.result()));
    }
    return answer.exit();
  }

  static String text(JsonNode document) {
    StringBuilder out = new StringBuilder();
    for (JsonNode match : document.path("matches")) {
      out.append(out.length() == 0 ? "" : "\n");
      out.append(Prose.of("", "  ", RecordText.place(match)));
      out.append(Prose.of("  ", "    ", RecordText.value(match)));
      out.append(Prose.of("  ", "    ", since(match, document.path("log"))));
    }
    if (document.path("more").asBoolean()) {
      out.append("\nMore records match. Narrow the search with --kind or --scope.\n");
    }
    return out.toString();
  }

  private static String since(JsonNode match, JsonNode log) {
    JsonNode since = match.path("since");
    if (!since.hasNonNull("index")) {
      return "assigned before log index "
          + log.path("from").asLong()
          + " (the oldest entry in the Raft log)";
    }
    String said =
        "assigned at log index "
            + since.path("index").asLong()
            + ", "
            + Ages.second(since.path("at"));
    if (!since.path("certain").asBoolean()) {
      said +=
          "; first assigned possibly before index "
              + log.path("from").asLong()
              + " (the oldest entry in the Raft log)";
    }
    JsonNode latest = match.path("latest");
    return latest.path("index").equals(since.path("index"))
        ? said
        : said
            + "; last updated at index "
            + latest.path("index").asLong()
            + ", "
            + Ages.second(latest.path("at"));
  }
}
