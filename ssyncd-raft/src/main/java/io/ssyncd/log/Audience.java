package io.ssyncd.log;

/**
 * The readers of a member's log messages, exceptions and warnings. Most texts serve both audiences.
 * Only a text that names a setting or a command needs two versions.
 */
public enum Audience {
  /** Runs the daemon. Messages name configuration keys and {@code ssyncdctl} commands. */
  OPERATOR,

  /** Embeds a {@code ClusterMember}. Messages name builder methods and Java calls. */
  PROGRAMMER;

  /**
   * Returns this audience's version of a text.
   *
   * @hidden
   */
  public String choose(String forOperator, String forProgrammer) {
    return this == OPERATOR ? forOperator : forProgrammer;
  }
}
