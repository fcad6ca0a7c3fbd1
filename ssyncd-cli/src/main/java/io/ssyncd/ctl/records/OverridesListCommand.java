package io.ssyncd.ctl.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.cli.response.OverrideView;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonResponse;
import io.ssyncd.ctl.terminal.ColumnFormatter;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Implements {@code ssyncdctl overrides list}, which reads the local replica. */
@Command(
    name = "list",
    description = {
      "Lists the servers, map entries and certificates that differ from HAProxy's configuration"
          + " files.",
      "An override is superseded on a balancer whose configured value has changed since. It no"
          + " longer applies there."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl overrides list web         list the overrides of backend web",
      "  ssyncdctl overrides list --reveal    include the contents of maps",
      "",
      "Exit codes: 0 success, even if there are no overrides; 75 this member was",
      "removed; 77 no permission to use --reveal or to search for a map's key."
    })
final class OverridesListCommand extends BaseCommand {
  @Mixin private OverrideSelection selection = new OverrideSelection();

  @Option(
      names = "--reveal",
      description =
          "Also print the keys and values of maps. Only root, the daemon's user and the group in"
              + " control.secrets may do this. The daemon logs each use.")
  private boolean reveal;

  @Override
  protected int run(CliContext context) throws ControlException {
    ItemPrinter printer =
        context.isJsonOutput() ? new ItemPrinter.Json(context) : new Table(context);
    DaemonResponse response =
        context.sendRequest(
            selection.newRequest("overrides-list").put("reveal", reveal), printer::printItem);
    printer.finish();
    context.warnIfSecretSessionKeysSkipped(response.result());
    context.warnIfReplicaMayBeBehind(response);
    return response.exitCode();
  }

  /** Aligns one page of rows at a time, which bounds the memory. No cell is abbreviated. */
  private final class Table implements ItemPrinter {
    private static final int PAGE_ROWS = 2000;

    /** A longer cell shifts only its own row. */
    private static final int MAX_COLUMN_WIDTH = 48;

    private final CliContext context;
    private final List<List<String>> page = new ArrayList<>(List.of(OverrideView.HEADINGS));
    private final int[] widths = OverrideView.HEADINGS.stream().mapToInt(String::length).toArray();
    private boolean hasItems;
    private boolean hasHiddenKeys;

    Table(CliContext context) {
      this.context = context;
    }

    @Override
    public void printItem(ObjectNode item) {
      OverrideView override = new OverrideView(item);
      hasItems = true;
      hasHiddenKeys |= override.isKeyHidden();
      List<String> row =
          override.cells().stream()
              .map(TerminalEscaper::decodeByteStringAsUtf8)
              .map(TerminalEscaper::escape)
              .toList();
      for (int i = 0; i < widths.length; i++) {
        int width = ColumnFormatter.displayWidth(row.get(i));
        widths[i] = width > MAX_COLUMN_WIDTH ? widths[i] : Math.max(widths[i], width);
      }
      page.add(row);
      if (page.size() == PAGE_ROWS) {
        printPage();
      }
    }

    private void printPage() {
      StringBuilder text = new StringBuilder();
      for (List<String> row : page) {
        StringBuilder line = new StringBuilder();
        for (int i = 0; i < widths.length; i++) {
          int padding = Math.max(0, widths[i] - ColumnFormatter.displayWidth(row.get(i)));
          line.append(row.get(i)).append(" ".repeat(padding + 2));
        }
        text.append(line.toString().stripTrailing()).append('\n');
      }
      context.printUtf8(text.toString());
      page.clear();
    }

    @Override
    public void finish() {
      if (hasItems) {
        printPage();
      } else {
        context.printNotice(selection.describeEmptyResult());
      }
      if (hasHiddenKeys) {
        context.printNotice(
            "ssyncdctl: The contents of maps are hidden. Root and the group in control.secrets"
                + " can show them with overrides list --reveal.");
      }
    }
  }
}
