package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Optional;

/**
 * Wraps a printer and writes a note to standard error if there were no items.
 *
 * <p>The note is always printed for terminal users. Scripts get the note only when they name an
 * nftables map, because an unknown map would otherwise look empty. They get no note for farms and
 * tables, because scripts written for the legacy C++ tool read both output streams together.
 */
final class Nothing implements ItemPrinter {
  private final CliContext context;
  private final String what;
  private final ItemPrinter out;
  private boolean any;

  private Nothing(CliContext context, String what, ItemPrinter out) {
    this.context = context;
    this.what = what;
    this.out = out;
  }

  /**
   * Returns a wrapper that reports an empty result if the output is a terminal or an nftables map
   * was named. Otherwise returns the given printer.
   */
  static ItemPrinter said(
      CliContext context, String kind, Optional<String> scope, ItemPrinter out) {
    Nouns nouns = Nouns.of(kind);
    boolean map = kind.equals(KindWord.NFT) && scope.isPresent();
    String what =
        scope
            .map(name -> "no records of " + nouns.scope() + " " + name)
            .orElse("no " + nouns.records());
    return map || context.isInteractive() ? new Nothing(context, what, out) : out;
  }

  @Override
  public void item(ObjectNode item) {
    any = true;
    out.item(item);
  }

  @Override
  public void end() {
    out.end();
    if (!any) {
      context.err().println("ssyncdctl: The cluster holds " + what + ".");
    }
  }
}
