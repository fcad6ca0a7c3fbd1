package io.ssyncd.log;

/** Specifies when a member may acknowledge a log entry as stored. */
public enum Durability {
  /**
   * Acknowledges an entry after it is synced to disk, so that the entry survives a power failure.
   */
  FSYNC,
  /**
   * Acknowledges an entry once it is in the page cache, so that the entry survives a process crash
   * but not a power failure.
   */
  OS
}
