package io.ssyncd.node.peer;

/**
 * How many records a stick table may have in the replicated state.
 *
 * @param size the largest {@code size} of the table on any balancer whose size is known
 * @param mayBeLarger whether some balancer's size is unknown. The table then keeps the records that
 *     it already has beyond {@code size}.
 * @param keepsOldest whether the full table refuses new keys ({@code nopurge}), instead of evicting
 *     its least recently used records
 */
public record TableCapacity(int size, boolean mayBeLarger, boolean keepsOldest) {
  /** The capacity of a table that only the limit on all tables together bounds. */
  public static final TableCapacity UNKNOWN =
      new TableCapacity(Integer.MAX_VALUE, /* mayBeLarger= */ true, /* keepsOldest= */ false);
}
