package io.ssyncd.ctl.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.ctl.args.RecordKindArgument;
import io.ssyncd.ctl.args.RecordKindLabels;
import io.ssyncd.ctl.client.CliContext;
import java.util.Optional;

/**
 * Wraps a printer, and prints a message such as "no HTTP sessions" on standard error when a listing
 * is empty.
 *
 * <p>If a script reads the output, the message is normally omitted, because scripts written for the
 * legacy C++ ssyncdctl also parse standard error. The exception is a command that names an nftables
 * map, where the message may reveal a mistyped name.
 */
final class EmptyResultNotice implements ItemPrinter {
  private final CliContext context;
  private final String emptyDescription;
  private final ItemPrinter out;
  private boolean hasItems;

  private EmptyResultNotice(CliContext context, String emptyDescription, ItemPrinter out) {
    this.context = context;
    this.emptyDescription = emptyDescription;
    this.out = out;
  }

  /**
   * Wraps {@code out} so that an empty listing prints a message on standard error. This applies to
   * interactive output and to commands that name an nftables map. In all other cases, returns
   * {@code out} unchanged.
   *
   * @param scope the farm, table or map that the command names, if any
   */
  static ItemPrinter withNoticeIfEmpty(
      CliContext context, String kind, Optional<String> scope, ItemPrinter out) {
    RecordKindLabels labels = RecordKindLabels.forRecordKind(kind);
    boolean map = kind.equals(RecordKindArgument.NFT) && scope.isPresent();
    String emptyDescription =
        scope
            .map(name -> "no records of " + labels.containerNoun() + " " + name)
            .orElse("no " + labels.recordsNoun());
    return map || context.isInteractive()
        ? new EmptyResultNotice(context, emptyDescription, out)
        : out;
  }

  @Override
  public void printItem(ObjectNode item) {
    hasItems = true;
    out.printItem(item);
  }

  @Override
  public void finish() {
    out.finish();
    if (!hasItems) {
      context.err().println("ssyncdctl: The cluster holds " + emptyDescription + ".");
    }
  }
}
