package io.ssyncd.source.pound;

/**
 * Estimates how many existing sessions a dump may have omitted. Pound walks its hash table without
 * a lock, from the last bucket to the first. A session that a client creates meanwhile can split a
 * bucket that has not been sent yet, which moves some of its sessions behind the last bucket.
 *
 * <p>The event for a new session looks like a line of the dump. A session therefore counts as new
 * if it was unknown and was used in or after the second of the dump request. Thread-safe.
 */
final class DumpOmissions {
  /** Every second new session splits a bucket, and a split moves two sessions on average. */
  private static final int OMITTED_PER_NEW_SESSION = 2;

  /** Allows for a bucket that is unusually full. */
  private static final int MARGIN = 8;

  /** Pound's timestamps are whole seconds. */
  private static final long TIMESTAMP_RESOLUTION_MS = 1_000;

  private long generation;
  private long requestedAtMs;
  private long generationWithNewSessions;
  private long newSessions;

  synchronized void onDumpRequested(long dumpGeneration, long nowMs) {
    generation = dumpGeneration;
    requestedAtMs = nowMs;
  }

  /** Returns whether a session with this last access time can be newer than the running dump. */
  synchronized boolean isRecent(long lastAccessMs) {
    return lastAccessMs > requestedAtMs - TIMESTAMP_RESOLUTION_MS;
  }

  synchronized void onNewSession() {
    newSessions = generationWithNewSessions == generation ? newSessions + 1 : 1;
    generationWithNewSessions = generation;
  }

  /** Returns zero if Pound created no session during this dump or a later one. */
  synchronized long maxOmittedFrom(Dump dump) {
    return generationWithNewSessions < dump.generation()
        ? 0
        : OMITTED_PER_NEW_SESSION * newSessions + MARGIN;
  }
}
