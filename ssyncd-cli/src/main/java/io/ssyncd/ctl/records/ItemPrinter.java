package io.ssyncd.ctl.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.JsonText;
import io.ssyncd.ctl.client.CliContext;

/** Prints the items of a streamed daemon response one at a time, without keeping them in memory. */
interface ItemPrinter {
  void printItem(ObjectNode item);

  void finish();

  /**
   * Prints one JSON document, appending each item to the {@code items} array as the item arrives.
   */
  final class Json implements ItemPrinter {
    private static final String HEAD = "{\"version\":1,\"items\":[";

    private final CliContext context;
    private boolean hasItems;

    Json(CliContext context) {
      this.context = context;
    }

    @Override
    public void printItem(ObjectNode item) {
      context.printUtf8((hasItems ? ",\n" : HEAD + "\n") + JsonText.serialize(item));
      hasItems = true;
    }

    @Override
    public void finish() {
      context.printLatin1((hasItems ? "" : HEAD) + "]}\n");
    }
  }
}
