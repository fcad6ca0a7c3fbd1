package io.ssyncd.log;

/**
 * Thrown for a log entry whose version or type only a newer release knows. The entry must not be
 * skipped, because other members apply it and the states would diverge. A state machine therefore
 * propagates this exception, and the log halts the member until it is upgraded.
 */
public final class UnsupportedEntryException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  /** Creates an exception from a description of the unknown version or type. */
  public UnsupportedEntryException(String problem) {
    super(problem + "; a newer release wrote the entry, so upgrade this member");
  }
}
