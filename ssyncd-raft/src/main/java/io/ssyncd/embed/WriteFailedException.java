package io.ssyncd.embed;

/**
 * The failure of a write, a {@link Transaction} or an attempt to acquire a {@link Lease}. The
 * subclass says whether it may have taken effect.
 */
public abstract sealed class WriteFailedException extends RuntimeException
    permits NotAppliedException, OutcomeUnknownException {
  private static final long serialVersionUID = 1;

  WriteFailedException(String message) {
    super(message);
  }
}
