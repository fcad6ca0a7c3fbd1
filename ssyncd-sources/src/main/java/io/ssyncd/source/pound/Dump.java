package io.ssyncd.source.pound;

/**
 * The result of a completed session dump from Pound.
 *
 * @param generation the dump's sequence number on this link
 * @param end how the end of the dump was detected
 * @param liveness whether Pound still sends session events
 * @param atNanos when the dump ended, by {@link System#nanoTime()}
 */
public record Dump(long generation, End end, Liveness liveness, long atNanos) {
  /** The way in which the end of a dump was detected. Pound sends no end marker. */
  public enum End {
    /**
     * The dump is known to be complete, because Pound has read a marker frame that ssyncd sent
     * after the dump request.
     */
    MARKER,
    /** No data arrived for a while. The dump may be incomplete if Pound is slow. */
    QUIET
  }

  /** The result of checking whether Pound sends session events. */
  public enum Liveness {
    /**
     * Pound sends session events: it reported the dummy session that ssyncd wrote just before
     * requesting the dump.
     */
    LIVE,
    /**
     * It is unknown whether Pound sends session events. Either ssyncd could not write its dummy
     * test session before the dump, or Pound reported other sessions but not the dummy. A session
     * that is missing from this dump may still exist.
     */
    UNPROVEN,
    /**
     * Pound reads requests but sends no session events. It did not report the dummy session that
     * ssyncd wrote before the dump.
     */
    DEAF
  }

  /**
   * Returns whether a session's absence from this dump proves that Pound no longer has the session.
   * The proof requires that Pound still sends session events. To test that, ssyncd writes a dummy
   * session before the dump and checks that Pound reports it.
   */
  public boolean proves() {
    return liveness == Liveness.LIVE;
  }
}
