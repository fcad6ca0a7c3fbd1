package io.ssyncd.embed;

/** The write did not take effect and never will, so it is safe to repeat. */
public final class NotAppliedException extends WriteFailedException {
  private static final long serialVersionUID = 1;

  /** Creates an exception with the given message. */
  public NotAppliedException(String message) {
    super(message);
  }
}
