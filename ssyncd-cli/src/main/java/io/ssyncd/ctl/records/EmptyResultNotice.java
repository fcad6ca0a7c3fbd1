package io.ssyncd.ctl.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.ctl.args.RecordKindArgument;
import io.ssyncd.ctl.args.RecordKindLabels;
import io.ssyncd.ctl.client.CliContext;
import java.util.Optional;

/**
 * Wraps a printer and writes a note to standard error if there were no items.
 *
 * <p>On a terminal, the note is always printed. In a script, the note is printed only if the
 * command names an nftables map, because an unknown map would otherwise look empty. Scripts get no
 * note for Pound farms and xt_recent tables, because scripts written for the legacy C++ ssyncdctl
 * parse standard output and standard error together.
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
   * Returns a wrapper that reports an empty result if the output is a terminal or an nftables map
   * was named. Otherwise returns the given printer.
   */
  static ItemPrinter wrapIfNeeded(
      CliContext context, String kind, Optional<String> scope, ItemPrinter out) {
    RecordKindLabels labels = RecordKindLabels.of(kind);
    boolean map = kind.equals(RecordKindArgument.NFT) && scope.isPresent();
    String emptyDescription =
        scope
            .map(name -> "no records of " + labels.scope() + " " + name)
            .orElse("no " + labels.records());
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
