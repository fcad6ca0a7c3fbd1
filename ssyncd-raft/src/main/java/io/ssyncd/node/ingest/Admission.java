package io.ssyncd.node.ingest;

/** What the record limits allow for a change that is about to enter a batch. */
enum Admission {
  ADMITTED,
  /** A limit drops the change. Its source must report it again once there is room. */
  REFUSED,
  /** The full table would evict the record at once, or takes no new keys. */
  DISPLACED,
  /** The change needs an eviction that does not fit into this batch. */
  BATCH_FULL
}
