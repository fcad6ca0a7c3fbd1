package example;

import io.ssyncd.node.FencedException;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.embed.SimpleSink;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.session.SessionRecord;
import java.util.List;

/** Writes replicated carts to the local store, on a new leader and continuously on followers. */
final class CartSink implements SimpleSink {
  private final Carts carts;

  CartSink(Carts carts) {
    this.carts = carts;
  }

  /** Writes the carts that are missing or outdated locally. This method may block. */
  @Override
  public List<ScopeReport> write(WriteOrder order) throws FencedException {
    if (!order.wants(CartRecord.CARTS)) {
      return List.of();
    }
    ScopeReport.Tally tally = new ScopeReport.Tally(CartRecord.CARTS);
    for (SessionRecord record : order.table().records(CartRecord.CARTS)) {
      // The node can cancel the write at any time, for example after a leader change.
      if (!order.fence().holds()) {
        throw new FencedException(order.fence().why());
      }
      String customer = CartRecord.customer(record);
      Carts.Cart here = carts.all().get(customer);
      if (here != null && here.changedMs() >= record.usedMs()) {
        tally.unchanged(1);
      } else {
        if (!order.dryRun()) {
          carts.load(customer, CartRecord.cart(record));
        }
        tally.applied(1);
      }
    }
    return List.of(tally.report());
  }
}
