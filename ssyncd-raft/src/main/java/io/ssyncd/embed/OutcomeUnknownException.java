package io.ssyncd.embed;

/**
 * The write was proposed but not confirmed. It may have taken effect, or may still do so once. Any
 * later successful write or {@link ReplicatedMap#getLatest} through the same {@link ClusterMember}
 * settles it: from then on, it cannot take effect.
 */
public final class OutcomeUnknownException extends WriteFailedException {
  private static final long serialVersionUID = 1;

  /** Creates an exception with the given message. */
  public OutcomeUnknownException(String message) {
    super(message);
  }
}
