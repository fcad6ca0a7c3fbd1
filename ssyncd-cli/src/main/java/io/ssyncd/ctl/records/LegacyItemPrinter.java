package io.ssyncd.ctl.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.LegacyListingWriter;
import io.ssyncd.ctl.client.CliContext;
import java.util.function.BiConsumer;

/**
 * Prints items in the format of the legacy C++ tool, including the extra newline after a non-empty
 * list.
 */
final class LegacyItemPrinter implements ItemPrinter {
  private final CliContext context;
  private final LegacyListingWriter listing;
  private final BiConsumer<LegacyListingWriter, ObjectNode> itemFormatter;

  private LegacyItemPrinter(
      CliContext context, BiConsumer<LegacyListingWriter, ObjectNode> itemFormatter) {
    this.context = context;
    this.listing = new LegacyListingWriter(context::printBytes);
    this.itemFormatter = itemFormatter;
  }

  static ItemPrinter forShowCommand(CliContext context) {
    return new LegacyItemPrinter(context, LegacyListingWriter::writeRecord);
  }

  static ItemPrinter forCountCommand(CliContext context) {
    return new LegacyItemPrinter(context, LegacyListingWriter::writeRecordCount);
  }

  @Override
  public void printItem(ObjectNode item) {
    itemFormatter.accept(listing, item);
  }

  @Override
  public void finish() {
    if (!listing.isEmpty()) {
      context.printLatin1("\n");
    }
    if (listing.hiddenSecretKeyCount() > 0) {
      context
          .err()
          .println(
              "ssyncdctl: "
                  + listing.hiddenSecretKeyCount()
                  + " session keys are hidden, because they may contain passwords or"
                  + " cookies. Root and the group in control.secrets"
                  + " can show them with --reveal.");
    }
  }
}
