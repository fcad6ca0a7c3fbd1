package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.node.ObjectNode;

/** Prints the items of a streamed daemon response one at a time, without keeping them in memory. */
interface ItemPrinter {
  void item(ObjectNode item);

  void end();

  /**
   * Prints one JSON document, appending each item to the {@code items} array as the item arrives.
   */
  final class Json implements ItemPrinter {
    private static final String HEAD = "{\"version\":1,\"items\":[";

    private final CliContext context;
    private boolean any;

    Json(CliContext context) {
      this.context = context;
    }

    @Override
    public void item(ObjectNode item) {
      context.printUtf8((any ? ",\n" : HEAD + "\n") + JsonText.of(item));
      any = true;
    }

    @Override
    public void end() {
      context.printLatin1((any ? "" : HEAD) + "]}\n");
    }
  }
}
