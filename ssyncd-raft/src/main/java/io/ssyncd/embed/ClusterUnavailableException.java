package io.ssyncd.embed;

/** A read or a wait failed, usually because there is no quorum. It is safe to repeat. */
public final class ClusterUnavailableException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** Creates an exception with the given message. */
  public ClusterUnavailableException(String message) {
    super(message);
  }
}
