package io.ssyncd.ctl.records;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.cli.response.RecordResponses.WatchItem;
import io.ssyncd.cli.response.RecordView;
import io.ssyncd.cli.response.ResponseJson;
import io.ssyncd.ctl.args.RecordFilterOptions;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.terminal.ColumnFormatter;
import io.ssyncd.ctl.view.RecordText;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Implements {@code ssyncdctl watch}, which prints record changes as they happen. */
@Command(
    name = "watch",
    description = "Prints each record change as it happens, until interrupted.",
    footer = {
      "",
      "With -o json, each line is one JSON document. Secret session keys are hidden.",
      "",
      "Examples:",
      "  ssyncdctl watch --kind haproxy --scope shop   watch one stick table",
      "  ssyncdctl watch 10.0.0.7                      watch one client",
      "  ssyncdctl watch --op delete --op clear        watch removals only",
      "",
      "Exit codes: 0 the limit set with --count was reached; 65 no such stick table;",
      "69 the daemon has stopped; 75 the output fell behind, or the daemon closed the",
      "connection to admit a newer client."
    })
public final class WatchCommand extends BaseCommand {
  enum ChangeType {
    PUT,
    DELETE,
    CLEAR,
    RESTORED
  }

  @Mixin private RecordFilterOptions recordFilter = new RecordFilterOptions();

  @Parameters(
      index = "0",
      arity = "0..1",
      paramLabel = "KEY|ADDRESS",
      description = "Show only changes to this session key or client address.")
  private @Nullable String keyOrAddress;

  @Option(
      names = "--op",
      paramLabel = "OP",
      description =
          "Show only this type of change: put, delete, clear or restored (by ssyncdctl snapshot"
              + " restore). You can repeat the option.")
  private List<ChangeType> operations = List.of();

  @Option(names = "--count", paramLabel = "N", description = "Exit after N changes.")
  private long count;

  private long printedCount;

  /** Thrown from the item callback to leave the response stream after {@code --count} changes. */
  private static final class ChangeLimitReachedException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    ChangeLimitReachedException() {
      super(null, null, /* enableSuppression= */ false, /* writableStackTrace= */ false);
    }
  }

  @Override
  protected int run(CliContext context) throws ControlException {
    ObjectNode request = CliContext.newRequest("watch");
    recordFilter.addToRequest(request);
    if (keyOrAddress != null) {
      request.put("who", keyOrAddress);
    }
    ArrayNode ops = request.putArray("ops");
    operations.forEach(op -> ops.add(op.name().toLowerCase(Locale.ROOT)));
    if (context.isInteractive()) {
      context.printNotice("ssyncdctl: Waiting for changes. Press Ctrl-C to stop.");
    }
    try {
      return context.sendRequest(request, item -> printItem(context, item)).exitCode();
    } catch (ChangeLimitReachedException done) {
      return 0;
    }
  }

  private void printItem(CliContext context, ObjectNode item) {
    context.warnIfSecretSessionKeysSkipped(item);
    WatchItem change = ResponseJson.read(item, WatchItem.class);
    if (change.op().isEmpty()) {
      return;
    }
    if (context.isJsonOutput()) {
      context.printJsonWithFormatVersion(item);
    } else {
      context.printUtf8(formatRecordChange(change) + "\n");
    }
    context.flush();
    if (++printedCount == count) {
      throw new ChangeLimitReachedException();
    }
  }

  static String formatRecordChange(WatchItem change) {
    String op = change.op();
    RecordView item = change.record();
    String location =
        switch (op) {
          case "restored" -> "all records";
          case "clear" ->
              item.hasFarmOrTableName() ? item.label() : "all " + item.kind() + " records";
          default -> RecordText.describeLocationAndKey(item);
        };
    String value = op.equals("put") ? ": " + RecordText.describeValue(item) : "";
    return TerminalEscaper.escape(
        change.index() + " " + ColumnFormatter.alignLeft(op, 8) + " " + location + value);
  }
}
