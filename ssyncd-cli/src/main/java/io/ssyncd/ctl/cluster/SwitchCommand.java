package io.ssyncd.ctl.cluster;

import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.cli.response.HandoverResponses.SwitchResponse;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Implements {@code ssyncdctl switch}, which transfers leadership to or from the local member. */
@Command(
    name = "switch",
    description = {
      "Moves leadership to this member or away from it.",
      "`switch master` makes this member the leader. `switch backup` hands leadership over to"
          + " another member."
    },
    footer = {
      "",
      "If the next leader is still catching up, the command waits. It refuses a member",
      "that is less ready to serve clients than the current leader. If the VIP follows",
      "the leader, the next leader must take the VIP and pass the probes. Otherwise",
      "leadership returns, and the command fails. On a leader that is not ready after",
      "such a failure, `switch master` repeats the check in place.",
      "",
      "Examples:",
      "  ssyncdctl switch master   make this member the leader",
      "  ssyncdctl switch backup   hand over to another member",
      "",
      "Exit codes: 0 success; 75 no member can take over now, or the handover failed."
    })
public final class SwitchCommand extends BaseCommand {
  /** The role that the local member should take: master (leader) or backup (follower). */
  enum TargetRole {
    MASTER,
    BACKUP;

    /** Returns the lower-case name used on the command line and in shell completion. */
    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  @Parameters(
      index = "0",
      paramLabel = "master|backup",
      description = "The role that this member should take.")
  private TargetRole to = TargetRole.MASTER;

  @Parameters(
      index = "1..*",
      arity = "0..4",
      paramLabel = "WORD",
      description =
          "The legacy tool's arguments (port P, or address A port P). They are accepted and"
              + " ignored.")
  private List<String> legacyArguments = List.of();

  @Option(
      names = "--force",
      description =
          "Transfer leadership at once, even to a member that is not ready to serve clients or"
              + " during a drill, and do not verify the result.")
  private boolean force;

  @Option(
      names = "--timeout",
      paramLabel = "DURATION",
      defaultValue = "60s",
      description =
          "How long to wait for a successor that is catching up (default: ${DEFAULT-VALUE}).")
  private Duration timeout = Duration.ofSeconds(60);

  @Override
  protected int run(CliContext context) throws ControlException {
    if (!legacyArguments.isEmpty()) {
      validateAddressAndPortArguments();
      context.printNotice(
          "ssyncdctl: Ignoring the address and port, because members already know each other's"
              + " addresses.");
    }
    DaemonResponse response =
        context.sendRequestAndShowProgress(
            CliContext.newRequest("switch")
                .put("to", to.name().toLowerCase(Locale.ROOT))
                .put("force", force)
                .put("timeoutSeconds", timeout.toSeconds()),
            "switching");
    SwitchResponse handover = response.as(SwitchResponse.class);
    if (context.isJsonOutput()) {
      context.printJsonWithFormatVersion(response.result());
    } else if (context.isInteractive() && response.exitCode() == ExitCode.OK) {
      context.printUtf8(
          to == TargetRole.MASTER
              ? "This member is the leader.\n"
              : "This member is not the leader.\n");
    }
    handover.unchecked().map(TerminalEscaper::escape).ifPresent(context::printNotice);
    if (handover.forced().isPresent()) {
      context.printNotice(
          "ssyncdctl: Leadership was transferred because of --force, although "
              + TerminalEscaper.escape(handover.forced().get())
              + ". A leader that is not ready to serve clients may at once hand over to a"
              + " better-prepared member.");
    }
    return response.exitCode();
  }

  private void validateAddressAndPortArguments() {
    boolean master = to == TargetRole.MASTER;
    boolean known =
        master
            ? legacyArguments.size() == 2
                && legacyArguments.get(0).equals("port")
                && isPort(legacyArguments.get(1))
            : legacyArguments.size() == 4
                && legacyArguments.get(0).equals("address")
                && legacyArguments.get(2).equals("port")
                && isPort(legacyArguments.get(3));
    if (!known) {
      throw usageError(
          "expected "
              + (master ? "switch master [port P]" : "switch backup [address A port P]")
              + ", not "
              + TerminalEscaper.escape(String.join(" ", legacyArguments)));
    }
  }

  private static boolean isPort(String text) {
    return text.matches("[0-9]{1,5}") && Integer.parseInt(text) <= 65535;
  }
}
