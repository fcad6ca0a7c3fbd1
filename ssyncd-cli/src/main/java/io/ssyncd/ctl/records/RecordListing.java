package io.ssyncd.ctl.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.LegacyListingWriter;
import io.ssyncd.ctl.args.RecordKindArgument;
import io.ssyncd.ctl.args.RecordKindLabels;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonResponse;
import java.util.Optional;
import java.util.function.BiConsumer;

/**
 * Prints the items that the daemon streams for {@code show} and {@code count}. The text has the
 * format of the legacy C++ tool, including the extra newline after a non-empty list.
 */
final class RecordListing {
  private final CliContext context;
  private final BiConsumer<LegacyListingWriter, ObjectNode> itemFormatter;
  private final LegacyListingWriter listing;
  private final ItemPrinter json;
  private boolean hasItems;

  RecordListing(CliContext context, BiConsumer<LegacyListingWriter, ObjectNode> itemFormatter) {
    this.context = context;
    this.itemFormatter = itemFormatter;
    this.listing = new LegacyListingWriter(context::printBytes);
    this.json = new ItemPrinter.Json(context);
  }

  /**
   * Sends the request, prints the listing and returns the exit code.
   *
   * @param scope the farm, table or map that the command names, if any
   */
  int print(ObjectNode request, String kind, Optional<String> scope) throws ControlException {
    request.put("kind", kind);
    scope.ifPresent(name -> request.put("scope", name));
    DaemonResponse response = context.sendRequest(request, this::printItem);
    if (context.isJsonOutput()) {
      json.finish();
    } else {
      finishText();
    }
    // Scripts for the legacy tool also parse standard error, so they get no notice of an empty
    // listing. The exception is a named nftables map, where the notice may reveal a mistyped name.
    boolean namesMap = kind.equals(RecordKindArgument.NFT) && scope.isPresent();
    if (!hasItems && (namesMap || context.isInteractive())) {
      RecordKindLabels labels = RecordKindLabels.forRecordKind(kind);
      String records =
          scope
              .map(name -> "records of " + labels.containerNoun() + " " + name)
              .orElse(labels.recordsNoun());
      context.printNotice("ssyncdctl: The cluster holds no " + records + ".");
    }
    context.warnIfReplicaMayBeBehind(response);
    return response.exitCode();
  }

  private void printItem(ObjectNode item) {
    hasItems = true;
    if (context.isJsonOutput()) {
      json.printItem(item);
    } else {
      itemFormatter.accept(listing, item);
    }
  }

  private void finishText() {
    if (!listing.isEmpty()) {
      context.printLatin1("\n");
    }
    if (listing.hiddenSecretKeyCount() > 0) {
      context.printNotice(
          "ssyncdctl: "
              + listing.hiddenSecretKeyCount()
              + " session keys are hidden, because they may contain passwords or"
              + " cookies. Root and the group in control.secrets"
              + " can show them with --reveal.");
    }
  }
}
