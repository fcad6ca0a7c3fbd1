package example;

import io.ssyncd.node.Intake;
import io.ssyncd.embed.SimpleSource;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.SessionRecord;

/**
 * Reports local cart changes to the cluster. The node starts it only on the leader, after the sink
 * has written the replicated carts. No method blocks.
 */
final class CartSource implements SimpleSource {
  private final Carts carts;
  private Intake intake; // null while it is stopped

  CartSource(Carts carts) {
    this.carts = carts;
    carts.onChange(this::report);
  }

  private synchronized void report(String customer, Carts.Cart cart) {
    if (intake != null) {
      // A full queue drops the change. The node then calls resync.
      intake.offer(new Mutation.Put(CartRecord.of(customer, cart)));
    }
  }

  @Override
  public synchronized void start(Intake to) {
    intake = to;
    resync();
  }

  /** Synchronized, because no change may be reported after this method returns. */
  @Override
  public synchronized void stop() {
    intake = null;
  }

  /** Reports the carts that are missing or outdated in the cluster. */
  @Override
  public synchronized void resync() {
    carts
        .all()
        .forEach(
            (customer, cart) -> {
              OpaqueRecord here = CartRecord.of(customer, cart);
              SessionRecord known = intake.table().get(here.key());
              if (known == null || known.usedMs() < here.usedMs()) {
                report(customer, cart);
              }
            });
  }
}
