package io.ssyncd.log.atomix;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.cluster.RaftMember;
import io.atomix.protocols.raft.cluster.impl.DefaultRaftMember;
import io.atomix.protocols.raft.storage.system.Configuration;
import io.ssyncd.log.LogConfig;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The cluster state that a member reports to a member without a Raft log. The big-endian encoding
 * is {@code version u8 = 1 | formed u8 | term i64 | last entry: term i64, index i64 |
 * configuration: index i64, term i64, time i64, count u8, (name, type u8)[count] | member list}.
 *
 * @param formed whether the responder has a Raft configuration and a non-empty log
 * @param term the responder's current term
 * @param end the responder's last log entry
 * @param configuration the Raft configuration, valid only if {@code formed} is true
 * @param roster the desired members and their addresses
 */
record ClusterInfo(boolean formed, long term, LastEntry end, Voters configuration, Roster roster) {
  private static final byte VERSION = 1;
  private static final int MAX_BYTES =
      2 + 8 + 16 + 24 + 1 + LogConfig.MAX_MEMBERS * 257 + Roster.MAX_BYTES;

  /**
   * A serialisable copy of a Raft cluster configuration.
   *
   * @param index the index of the configuration's log entry
   * @param term the term of that entry
   * @param time the timestamp of that entry, in milliseconds since 1970
   * @param types the Atomix member type of each member, by name
   */
  record Voters(long index, long term, long time, Map<String, RaftMember.Type> types) {
    static final Voters NONE = new Voters(0, 0, 1, Map.of());

    static Voters of(Configuration configuration) {
      Map<String, RaftMember.Type> types = new TreeMap<>();
      configuration
          .members()
          .forEach(member -> types.put(member.memberId().id(), member.getType()));
      return new Voters(configuration.index(), configuration.term(), configuration.time(), types);
    }

    Configuration toConfiguration() {
      List<RaftMember> members = new ArrayList<>();
      types.forEach(
          (name, type) ->
              members.add(
                  new DefaultRaftMember(MemberId.from(name), type, Instant.ofEpochMilli(time))));
      return new Configuration(index, term, time, members);
    }

    boolean votes(String name) {
      return types.get(name) == RaftMember.Type.ACTIVE;
    }

    List<String> voters() {
      return types.keySet().stream().filter(this::votes).toList();
    }
  }

  byte[] encode() {
    FieldWriter to = new FieldWriter().u8(VERSION).flag(formed);
    to.i64(term).i64(end.term()).i64(end.index());
    to.i64(configuration.index()).i64(configuration.term()).i64(configuration.time());
    to.u8(configuration.types().size());
    configuration.types().forEach((name, type) -> to.name(name).u8(type.ordinal()));
    return to.bytes(roster.encode()).written();
  }

  /**
   * Decodes a cluster state message.
   *
   * @throws IllegalArgumentException if the bytes are malformed
   */
  static ClusterInfo decode(byte[] bytes) {
    FieldReader from =
        new FieldReader("the cluster state message", bytes, MAX_BYTES).version(VERSION);
    return new ClusterInfo(
        from.flag(),
        from.i64(),
        new LastEntry(from.i64(), from.i64()),
        voters(from),
        Roster.decode(from.rest()));
  }

  private static Voters voters(FieldReader from) {
    long index = from.i64();
    long term = from.i64();
    long time = from.i64();
    Map<String, RaftMember.Type> types = new TreeMap<>();
    for (int left = from.u8(); left > 0; left--) {
      types.put(from.name(), from.oneOf(RaftMember.Type.values()));
    }
    return new Voters(index, term, time, types);
  }
}
