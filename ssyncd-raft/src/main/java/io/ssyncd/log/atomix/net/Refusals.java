package io.ssyncd.log.atomix.net;

import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the peers whose latest handshake response rejected this host as a non-member. Thread-safe.
 */
final class Refusals {
  private final Map<String, Welcome> byMember = new TreeMap<>();

  synchronized void refused(String member, Welcome answer) {
    byMember.put(member, answer);
  }

  /**
   * Discards a peer's rejection, because the peer has accepted a connection, is unreachable or was
   * removed.
   */
  synchronized void forget(String member) {
    byMember.remove(member);
  }

  /**
   * Describes one peer's rejection for the operator, or returns null if no peer has rejected this
   * host.
   */
  synchronized @Nullable String any() {
    return byMember.entrySet().stream()
        .findFirst()
        .map(one -> one.getKey() + " refused the connection: " + one.getValue().text())
        .orElse(null);
  }

  /** Returns whether any peer reported that this member's cluster no longer exists. */
  synchronized boolean gone() {
    return byMember.values().stream().anyMatch(Welcome::toGone);
  }
}
