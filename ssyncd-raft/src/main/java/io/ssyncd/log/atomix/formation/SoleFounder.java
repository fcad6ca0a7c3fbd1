package io.ssyncd.log.atomix.formation;

import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * Decides when a member that is configured alone may form a cluster. Its cluster may have grown
 * before it lost its directory, and then only the former peers know that. It therefore listens for
 * callers first, and forms a cluster only if each caller has reported that it has no history. It
 * uses no clock, thread or I/O.
 */
public final class SoleFounder {
  /** The callers whose latest response showed no history. They wait to be added. */
  private final Set<String> newHosts = new HashSet<>();

  /**
   * Returns the decision to follow.
   *
   * @param proposed what {@link JoinPolicy} decided from the responses
   * @param callers all hosts that have called since the start
   * @param listening whether a running former peer may not have called yet
   */
  public JoinDecision review(
      JoinDecision proposed,
      Map<String, PeerState> responses,
      Set<String> callers,
      boolean listening) {
    responses.forEach(
        (name, peer) -> {
          if (peer.hasHistory()) {
            newHosts.remove(name);
          } else {
            newHosts.add(name);
          }
        });
    if (proposed instanceof JoinDecision.Join
        || (proposed instanceof JoinDecision.Wait wait && wait.reason() != null)) {
      return proposed;
    }
    if (listening) {
      return new JoinDecision.Wait(null, null);
    }
    SortedSet<String> unsettled = new TreeSet<>(callers);
    unsettled.removeAll(newHosts);
    return unsettled.isEmpty()
        ? proposed
        : new JoinDecision.Wait(
            "%s contacted this member as a peer, but cannot be reached, so this member forms no cluster of its own; if it belonged to that cluster, list all members in its configuration and restart it; otherwise stop %s and restart this member"
                .formatted(String.join(" and ", unsettled), String.join(" and ", unsettled)),
            null);
  }
}
