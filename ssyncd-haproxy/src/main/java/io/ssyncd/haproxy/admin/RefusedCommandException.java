package io.ssyncd.haproxy.admin;

/** Reports that ssyncd does not run a command on all balancers. Nothing has been changed. */
public final class RefusedCommandException extends Exception {
  /**
   * @param reason completes "The command is refused, because"
   */
  public RefusedCommandException(String reason) {
    super(reason);
  }
}
