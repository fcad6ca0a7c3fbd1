package io.ssyncd.log.atomix.net;

import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Holds the current members and their addresses. The map is replaced atomically when the membership
 * changes. Thread-safe.
 */
final class MemberAddressBook {
  private volatile Map<String, TransportIdentity.Endpoint> members;

  MemberAddressBook(Map<String, TransportIdentity.Endpoint> members) {
    this.members = Map.copyOf(members);
  }

  Map<String, TransportIdentity.Endpoint> members() {
    return members;
  }

  void replace(Map<String, TransportIdentity.Endpoint> newMembers) {
    members = Map.copyOf(newMembers);
  }

  boolean contains(String member) {
    return members.containsKey(member);
  }

  TransportIdentity.@Nullable Endpoint addressOf(String member) {
    return members.get(member);
  }
}
