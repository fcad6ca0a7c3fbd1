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
 * What a member answers to one that has no log yet. As bytes, big-endian: {@code version u8 = 1 |
 * formed u8 | term i64 | end: term i64, index i64 | configuration: index i64, term i64, time i64,
 * count u8, (name, type u8)[count] | roster}.
 *
 * @param formed whether it has a configuration and anything in its log
 * @param term its term
 * @param end where its log ends
 * @param configuration Raft's, who votes; meaningless if not formed
 * @param roster who shall be a member, and where
 */
record ClusterInfo(boolean formed, long term, LastEntry end, Voters configuration, Roster roster) {
  private static final byte VERSION = 1;
  private static final int MAX_BYTES =
      2 + 8 + 16 + 24 + 1 + LogConfig.MAX_MEMBERS * 257 + Roster.MAX_BYTES;

  /**
   * Raft's configuration.
   *
   * @param index of the entry that made it
   * @param term of that entry
   * @param time of that entry, wall-clock milliseconds
   * @param types by name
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
   * Reads an answer.
   *
   * @throws IllegalArgumentException naming what is wrong with the bytes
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
