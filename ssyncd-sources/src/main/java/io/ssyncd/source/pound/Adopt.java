package io.ssyncd.source.pound;

/**
 * Decides whether a new leader adopts (replicates) the sessions that its local Pound already holds.
 */
public enum Adopt {
  /**
   * Replicates each session that the local Pound already holds, if the cluster lacks the session or
   * has an older version of it.
   */
  NEWER,
  /**
   * The sessions that Pound already holds are counted but not replicated. Each session is
   * replicated only when its client next uses it.
   */
  NEVER
}
