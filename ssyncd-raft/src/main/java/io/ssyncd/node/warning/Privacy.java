package io.ssyncd.node.warning;

/** How much of a warning the status page, which has no password, may show. */
enum Privacy {
  /** The text and the fields contain only names, paths and counts. The page shows them. */
  PUBLIC,
  /**
   * The text may quote a record, a program or the kernel, and so identify a client, or it locates a
   * security weakness of the host. The page shows only the title, the member and the subject.
   */
  PRIVATE
}
