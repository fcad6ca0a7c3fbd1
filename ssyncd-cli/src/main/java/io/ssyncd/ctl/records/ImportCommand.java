package io.ssyncd.ctl.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonResponse;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Implements {@code ssyncdctl import}, which imports records from a master that runs the legacy C++
 * ssyncd.
 */
@Command(
    name = "import",
    sortOptions = false,
    description = {
      "Imports sessions and xt_recent entries from the C++ ssyncd.",
      "Run the command on the leader. The leader connects to the C++ master (the legacy master) and"
          + " acts as that master's backup. By default, the command imports the legacy master's"
          + " current records and exits.",
      ""
    },
    footer = {
      "",
      "The legacy protocol does not report the age of xt_recent entries or mark the",
      "end of a transfer. The final report lists what remains uncertain. For the",
      "procedure, see docs/migration/from-cpp-ssyncd.md.",
      "",
      "Examples:",
      "  ssyncdctl import 10.0.0.1:7777             import the current records",
      "  ssyncdctl import 10.0.0.1:7777 --follow    keep importing until Ctrl-C",
      "  ssyncdctl import 10.0.0.1:7777 --for 10m   keep importing for ten minutes",
      "",
      "Exit codes: 0 success; 65 some records were refused; 75 this member is not the",
      "leader, the legacy master is unreachable, or another import is running."
    })
public final class ImportCommand extends BaseCommand {

  @Parameters(
      index = "0",
      paramLabel = "ADDRESS:PORT",
      description = "The address and port of the legacy master.")
  private String master = "";

  @CommandLine.ArgGroup private @Nullable StopConditionOptions until;

  static final class StopConditionOptions {
    @Option(
        names = "--follow",
        required = true,
        description = "Keep importing new changes until interrupted.")
    private boolean follow;

    @Option(
        names = "--for",
        required = true,
        paramLabel = "DURATION",
        description = "Keep importing new changes for this duration, such as 90s, 10m or 2h.")
    private @Nullable Duration time;
  }

  @Option(
      names = "--hz",
      paramLabel = "N",
      description =
          "The timer frequency of the legacy master's kernel (default: 250). To find it, run grep"
              + " CONFIG_HZ= /boot/config-* on that host.")
  private int hz;

  @Override
  protected int run(CliContext context) throws ControlException {
    ObjectNode request = CliContext.newRequest("import").put("master", master);
    StopConditionOptions end = until;
    if (end != null && end.follow) {
      request.put("follow", true);
    } else if (end != null && end.time != null) {
      request.put("forMs", end.time.toMillis());
    }
    if (hz != 0) {
      request.put("hz", hz);
    }
    try (ImportProgressPrinter text = new ImportProgressPrinter(context)) {
      DaemonResponse response = context.sendRequest(request, text);
      text.printFinalReport(response.result());
      return response.exitCode();
    }
  }
}
