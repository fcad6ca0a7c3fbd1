package io.ssyncd.log.internal;

import io.ssyncd.log.LogUnavailableException;
import java.util.concurrent.CompletableFuture;

/**
 * Reads the committed entries in the local log, oldest first. A cursor does not block appends or
 * log compaction. Not thread-safe.
 */
public interface LogCursor extends AutoCloseable {
  /**
   * Reads the next slice of entries. A slice is small enough not to delay Raft heartbeats.
   *
   * @return the slice, which may be empty; fails with {@link LogUnavailableException} if the log is
   *     closed
   */
  CompletableFuture<LogSlice> next();

  /** Releases any resources that this cursor holds. */
  @Override
  void close();
}
