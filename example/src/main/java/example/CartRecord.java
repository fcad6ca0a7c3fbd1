package example;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;

/** Converts between carts and replicated records. */
final class CartRecord {
  static final Scope CARTS = new Scope(Kind.CUSTOM, "carts");

  private CartRecord() {}

  static OpaqueRecord of(String customer, Carts.Cart cart) {
    return new OpaqueRecord(
        new OpaqueKey(CARTS, Bytes.utf8(customer)), cart.changedMs(), Bytes.utf8(cart.items()));
  }

  static String customer(SessionRecord record) {
    return ((OpaqueRecord) record).key().key().text();
  }

  static Carts.Cart cart(SessionRecord record) {
    return new Carts.Cart(((OpaqueRecord) record).value().text(), record.usedMs());
  }
}
