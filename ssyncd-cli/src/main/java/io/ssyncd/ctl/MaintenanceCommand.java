package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.Foreign;
import java.time.Duration;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;

/** {@code maintenance}. */
@Command(
    name = "maintenance",
    description = {
      "Takes this host out of service while its daemon goes on, or puts it back.",
    },
    footer = {
      "",
      "Out of service, a member keeps up with the others, and neither leads nor draws",
      "the address, until it is put back: after a restart too. Where leadership",
      "follows the address, move the address first.",
      "",
      "Examples:",
      "  ssyncdctl maintenance on          before work on this host's Pound",
      "  ssyncdctl maintenance off         when it may serve again",
      "",
      "Exit codes: 0 done, 75 not: nobody else serves, and it says why."
    })
final class MaintenanceCommand implements Callable<Integer> {
  /** Which way. */
  enum To {
    ON,
    OFF;

    /** As it is typed, and offered by completion. */
    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  @ParentCommand private @Nullable Main main;

  @Parameters(index = "0", paramLabel = "on|off", description = "Out of service, or back.")
  private To to = To.ON;

  @Option(names = "--force", description = "Go out of service even if no other member is ready.")
  private boolean force;

  @Option(
      names = "--timeout",
      paramLabel = "DURATION",
      defaultValue = "60s",
      converter = Span.class,
      description = "How long to wait for another member, such as 5m (${DEFAULT-VALUE}).")
  private Duration timeout = Duration.ofSeconds(60);

  @Override
  public Integer call() throws ControlException {
    Main tool = Objects.requireNonNull(main);
    ObjectNode request =
        Main.request("maintenance")
            .put("to", to.toString())
            .put("force", force)
            .put("timeoutSeconds", timeout.toSeconds());
    Answer answer;
    try (Progress progress = tool.progress("handing over")) {
      answer = tool.ask(request, item -> progress.at(item.path("step").asText()));
    }
    String successor = answer.result().path("successor").asText("");
    if (tool.json()) {
      tool.printJson(answer.result());
    } else if (to == To.OFF) {
      tool.printUtf8("this host may serve again\n");
    } else {
      tool.printUtf8(
          (successor.isEmpty() ? "" : Foreign.shown(successor) + " serves; ")
              + "this host is out of service until ssyncdctl maintenance off\n");
    }
    if (answer.result().hasNonNull("forced")) {
      tool.err().println(Foreign.shown(answer.result().path("forced").asText()));
    }
    return answer.exit();
  }
}
