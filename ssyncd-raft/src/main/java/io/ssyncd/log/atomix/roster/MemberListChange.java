package io.ssyncd.log.atomix.roster;

import io.ssyncd.log.LogConfig.MemberAddress;
import io.ssyncd.log.atomix.codec.MemberFields;
import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import java.util.Optional;
import java.util.SortedMap;

/**
 * A log entry that changes the {@link MemberList}. The encoding starts with one byte for the format
 * version (1) and one for the type of change. The rest depends on the type:
 *
 * <ul>
 *   <li>Type 1, add or update: the member.
 *   <li>Type 2, remove: the member's name.
 *   <li>Type 3, initialise: the number of members, then each member.
 *   <li>Type 4, adopt an identity: the {@link ClusterIdentity}.
 * </ul>
 *
 * <p>A format change needs a new version, so that members that cannot read it halt instead of
 * diverging.
 */
public sealed interface MemberListChange {
  /** Adds a member, or changes the address of an existing member. */
  record AddOrUpdateMember(String name, MemberAddress address) implements MemberListChange {}

  record RemoveMember(String name) implements MemberListChange {}

  /**
   * Sets the initial member list to the members in the first leader's configuration. This change
   * has no effect if a member list is already committed.
   */
  record Initialize(SortedMap<String, MemberAddress> members) implements MemberListChange {}

  /** Gives an identity to a cluster whose stored data has none. Only the first one counts. */
  record AdoptIdentity(ClusterIdentity identity) implements MemberListChange {}

  byte VERSION = 1;

  int MAX_BYTES = 2 + MemberList.MAX_BYTES;

  /** Encodes this change as the payload of a log entry. */
  default byte[] encode() {
    FieldWriter to = new FieldWriter().writeU8(VERSION);
    if (this instanceof AddOrUpdateMember put) {
      MemberFields.write(to.writeU8(1), put.name(), put.address());
    } else if (this instanceof RemoveMember remove) {
      to.writeU8(2).writeName(remove.name());
    } else if (this instanceof Initialize begin) {
      MemberFields.writeAll(to.writeU8(3), begin.members());
    } else if (this instanceof AdoptIdentity adopt) {
      ClusterIdentity.write(adopt.identity(), to.writeU8(4));
    }
    return to.toByteArray();
  }

  /**
   * Decodes a membership change.
   *
   * @throws IllegalArgumentException if the bytes are malformed
   */
  static MemberListChange decode(byte[] bytes) {
    FieldReader from =
        new FieldReader("the membership change", bytes, MAX_BYTES).requireVersion(VERSION);
    int code = from.readU8();
    MemberListChange change =
        switch (code) {
          case 1 -> new AddOrUpdateMember(from.readName(), MemberFields.readAddress(from));
          case 2 -> new RemoveMember(from.readName());
          case 3 -> new Initialize(MemberFields.readAll(from));
          case 4 ->
              new AdoptIdentity(
                  Optional.ofNullable(ClusterIdentity.read(from))
                      .orElseThrow(() -> new IllegalArgumentException("the identity is missing")));
          default ->
              throw new IllegalArgumentException(
                  "the membership change code " + code + " is unknown");
        };
    from.requireNoTrailingBytes();
    return change;
  }
}
