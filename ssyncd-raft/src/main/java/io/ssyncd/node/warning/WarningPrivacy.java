package io.ssyncd.node.warning;

/** How much of a warning the status page, which has no password, may show. */
public enum WarningPrivacy {
  /**
   * The warning's text and fields contain only names, paths and counts, so the status page shows
   * them.
   */
  PUBLIC,
  /**
   * The warning's text may identify a client or reveal a security weakness of the host. The status
   * page shows only the warning's title, member and subject.
   */
  PRIVATE
}
