package io.ssyncd.log.atomix.net;

import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the peers whose latest handshake response rejected this host as a non-member. Thread-safe.
 */
final class NonMemberRejectionTracker {
  private final Map<String, HandshakeResponse> byMember = new TreeMap<>();

  synchronized void recordRejectionByPeer(String member, HandshakeResponse response) {
    byMember.put(member, response);
  }

  /**
   * Discards a peer's rejection, because the peer has accepted a connection, is unreachable or was
   * removed.
   */
  synchronized void clearRejectionByPeer(String member) {
    byMember.remove(member);
  }

  /**
   * Describes one peer's rejection for the operator, or returns null if no peer has rejected this
   * host.
   */
  synchronized @Nullable String describeAnyRejection(Predicate<String> isMember) {
    return byMember.keySet().stream()
        .filter(isMember)
        .findFirst()
        .map(this::describeRejectionBy)
        .orElse(null);
  }

  synchronized @Nullable String describeRejectionBy(String member) {
    HandshakeResponse response = byMember.get(member);
    return response == null ? null : member + " refused the connection: " + response.text();
  }

  /** Returns whether any peer reported that this member's cluster no longer exists. */
  synchronized boolean isClusterDissolved(Predicate<String> isMember) {
    return byMember.entrySet().stream()
        .anyMatch(each -> isMember.test(each.getKey()) && each.getValue().isClusterDissolved());
  }
}
