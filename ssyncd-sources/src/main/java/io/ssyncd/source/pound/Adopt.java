package io.ssyncd.source.pound;

/**
 * The policy for sessions that the local Pound already holds when this member becomes the leader.
 */
public enum Adopt {
  /** Replicates the local sessions that the cluster lacks or has in an older version. */
  NEWER,
  /**
   * The sessions that Pound already holds are counted but not replicated. Each session is
   * replicated only when its client next uses it.
   */
  NEVER
}
