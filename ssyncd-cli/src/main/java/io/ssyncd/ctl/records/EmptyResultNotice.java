package io.ssyncd.ctl.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.ctl.args.RecordKindArgument;
import io.ssyncd.ctl.args.RecordKindLabels;
import io.ssyncd.ctl.client.CliContext;
import java.util.Optional;

/**
 * Wraps a printer, and prints a notice on standard error when a listing is empty.
 *
 * <p>On a terminal, every empty listing gets the notice.
 *
 * <p>In a script, only the listing of a named nftables map gets the notice, because the map's name
 * may be wrong. Pound farms and xt_recent tables get none, because scripts written for the legacy
 * tool also parse standard error.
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
   * Returns a printer that forwards to {@code out} and prints a notice on standard error if the
   * listing is empty. If the output is not interactive, only the listing of a named nftables map
   * gets this notice. For other listings, {@code out} itself is then returned.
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
