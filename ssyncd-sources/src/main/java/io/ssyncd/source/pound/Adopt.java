package io.ssyncd.source.pound;

/**
 * The policy that decides whether to replicate the sessions that the local Pound already holds when
 * this member becomes the leader.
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
