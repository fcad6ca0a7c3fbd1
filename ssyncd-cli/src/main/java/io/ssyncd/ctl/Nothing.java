package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Optional;

/**
 * Says beside the output that there is nothing in it: to people always, and to scripts of an
 * nftables map that they name, for one that nobody has looks like an empty one there. Of farms and
 * tables scripts read both outputs together, as the old tool had it.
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

  /** The printer as it is, or one that also says so. */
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
