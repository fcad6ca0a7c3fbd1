package io.ssyncd.log.atomix.roster;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.cluster.RaftMember;
import io.atomix.protocols.raft.cluster.impl.DefaultRaftMember;
import io.atomix.protocols.raft.storage.system.Configuration;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.atomix.codec.LastLogPosition;
import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The cluster state that a member reports to a member without a Raft log. The encoding is
 * big-endian and has these fields:
 *
 * <ul>
 *   <li>the format version, which is 1 (1 byte)
 *   <li>whether the cluster is formed (1 byte)
 *   <li>the current term (8 bytes)
 *   <li>the term and index of the last log entry (8 bytes each)
 *   <li>the index, term and timestamp of the Raft configuration (8 bytes each)
 *   <li>the number of members in that configuration (1 byte), then each member's name and one-byte
 *       type
 *   <li>the {@link MemberList}
 * </ul>
 *
 * @param isClusterFormed whether the responder has a Raft configuration and a non-empty log
 * @param term the responder's current term
 * @param lastEntry the responder's last log entry
 * @param configuration the Raft configuration, valid only if {@code isClusterFormed} is true
 * @param memberList the desired members and their addresses
 */
public record ClusterStateResponse(
    boolean isClusterFormed,
    long term,
    LastLogPosition lastEntry,
    RaftConfiguration configuration,
    MemberList memberList) {
  private static final byte VERSION = 1;
  private static final int MAX_BYTES =
      2 + 8 + 16 + 24 + 1 + LogConfig.MAX_MEMBERS * 257 + MemberList.MAX_BYTES;

  /**
   * A serialisable copy of a Raft cluster configuration.
   *
   * @param index the index of the configuration's log entry
   * @param term the term of that entry
   * @param timestampMs the timestamp of that entry, in milliseconds since 1970
   * @param memberTypes the Atomix member type of each member, by name
   */
  public record RaftConfiguration(
      long index, long term, long timestampMs, Map<String, RaftMember.Type> memberTypes) {
    public static final RaftConfiguration NONE = new RaftConfiguration(0, 0, 1, Map.of());

    public static RaftConfiguration of(Configuration configuration) {
      Map<String, RaftMember.Type> types = new TreeMap<>();
      configuration
          .members()
          .forEach(member -> types.put(member.memberId().id(), member.getType()));
      return new RaftConfiguration(
          configuration.index(), configuration.term(), configuration.time(), types);
    }

    public Configuration toConfiguration() {
      List<RaftMember> members = new ArrayList<>();
      memberTypes.forEach(
          (name, type) ->
              members.add(
                  new DefaultRaftMember(
                      MemberId.from(name), type, Instant.ofEpochMilli(timestampMs))));
      return new Configuration(index, term, timestampMs, members);
    }

    public boolean isVoter(String name) {
      return memberTypes.get(name) == RaftMember.Type.ACTIVE;
    }

    public List<String> voters() {
      return memberTypes.keySet().stream().filter(this::isVoter).toList();
    }
  }

  public byte[] encode() {
    FieldWriter to = new FieldWriter().writeU8(VERSION).writeBoolean(isClusterFormed);
    to.writeI64(term).writeI64(lastEntry.term()).writeI64(lastEntry.index());
    to.writeI64(configuration.index())
        .writeI64(configuration.term())
        .writeI64(configuration.timestampMs());
    to.writeU8(configuration.memberTypes().size());
    configuration.memberTypes().forEach((name, type) -> to.writeName(name).writeU8(type.ordinal()));
    return to.writeBytes(memberList.encode()).toByteArray();
  }

  /**
   * Decodes a cluster state message.
   *
   * @throws IllegalArgumentException if the bytes are malformed
   */
  public static ClusterStateResponse decode(byte[] bytes) {
    FieldReader from =
        new FieldReader("the cluster state message", bytes, MAX_BYTES).requireVersion(VERSION);
    return new ClusterStateResponse(
        from.readBoolean(),
        from.readI64(),
        new LastLogPosition(from.readI64(), from.readI64()),
        readConfiguration(from),
        MemberList.decode(from.readRemaining()));
  }

  private static RaftConfiguration readConfiguration(FieldReader from) {
    long index = from.readI64();
    long term = from.readI64();
    long time = from.readI64();
    Map<String, RaftMember.Type> types = new TreeMap<>();
    for (int left = from.readU8(); left > 0; left--) {
      types.put(from.readName(), from.readEnum(RaftMember.Type.values()));
    }
    return new RaftConfiguration(index, term, time, types);
  }
}
