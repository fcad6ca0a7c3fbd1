package io.ssyncd.sink.recent;

/**
 * The command format with which entries are written, which depends on the loaded xt_recent module.
 */
enum XtRecentCommandFormat {
  /**
   * The {@code +addr} command of the unpatched xt_recent module. It can only record that an address
   * was seen now.
   */
  STOCK,
  /**
   * The restore command of the older xt_recent patch that predates ssyncd's own module. It takes
   * one IPv4 entry per write. The kernel table must not already have a row for the entry's address.
   */
  LEGACY,
  /**
   * The restore command of ssyncd's patched module. It takes many entries per write, and keeps
   * their timestamps and TTL.
   */
  RESTORE
}
