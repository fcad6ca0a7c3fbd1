package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.OldListing;
import java.util.function.BiConsumer;

/**
 * Prints items in the format of the legacy C++ tool, including the extra newline after a non-empty
 * list.
 */
final class OldPrinter implements ItemPrinter {
  private final CliContext context;
  private final OldListing listing;
  private final BiConsumer<OldListing, ObjectNode> how;

  private OldPrinter(CliContext context, BiConsumer<OldListing, ObjectNode> how) {
    this.context = context;
    this.listing = new OldListing(context::printBytes);
    this.how = how;
  }

  static ItemPrinter show(CliContext context) {
    return new OldPrinter(context, OldListing::record);
  }

  static ItemPrinter count(CliContext context) {
    return new OldPrinter(context, OldListing::count);
  }

  @Override
  public void item(ObjectNode item) {
    how.accept(listing, item);
  }

  @Override
  public void end() {
    if (!listing.isEmpty()) {
      context.printLatin1("\n");
    }
    if (listing.hidden() > 0) {
      context
          .err()
          .println(
              "ssyncdctl: "
                  + listing.hidden()
                  + " session keys are hidden, because their services use BASIC authentication or"
                  + " are missing from this host's pound.cfg. Root and the group in control.secrets"
                  + " can show them with --reveal.");
    }
  }
}
