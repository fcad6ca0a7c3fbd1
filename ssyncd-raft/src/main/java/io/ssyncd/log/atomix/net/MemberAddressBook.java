package io.ssyncd.log.atomix.net;

import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Holds the current members and their addresses. The map is replaced atomically when the membership
 * changes. Thread-safe.
 */
final class MemberAddressBook {
  private volatile Map<String, TransportIdentity.MemberEndpoint> members;

  MemberAddressBook(Map<String, TransportIdentity.MemberEndpoint> members) {
    this.members = Map.copyOf(members);
  }

  Map<String, TransportIdentity.MemberEndpoint> members() {
    return members;
  }

  void replaceAllMembers(Map<String, TransportIdentity.MemberEndpoint> newMembers) {
    members = Map.copyOf(newMembers);
  }

  boolean contains(String member) {
    return members.containsKey(member);
  }

  TransportIdentity.@Nullable MemberEndpoint addressOf(String member) {
    return members.get(member);
  }
}
