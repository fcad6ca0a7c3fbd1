package io.ssyncd.log.atomix;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.cluster.RaftMember;
import io.atomix.protocols.raft.cluster.impl.DefaultRaftMember;
import io.atomix.protocols.raft.storage.system.Configuration;
import io.atomix.utils.serializer.Serializer;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogRefusedException;
import java.io.UncheckedIOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Rewrites the stored membership to a single-member cluster before the log is opened, so that an
 * operator can continue with one survivor. The log is unchanged, so terms and indexes keep
 * increasing. All its entries become committed, because this member alone is now a majority.
 *
 * <p>This violates Raft's membership rules (Raft paper, section 6), because the former members
 * could still form a majority. It is safe only with a new cluster name, which makes old and new
 * members reject each other.
 */
final class Alone {
  private static final Logger log = LoggerFactory.getLogger(Alone.class);

  private Alone() {}

  /**
   * Rewrites the membership files. The operation is idempotent, so it can be repeated after a
   * crash.
   *
   * @param last the last index of the log
   * @throws LogRefusedException if the files cannot be read or written
   */
  static void make(LogConfig config, long last) throws LogRefusedException {
    try {
      SmallFile members = new SmallFile(config.directory(), "members", Roster.MAX_BYTES);
      byte[] kept = members.read();
      Roster before = kept == null ? Roster.of(config) : Roster.decode(kept);
      SmallFile copy = ConfigurationFile.copy(config.directory());
      byte[] known = copy.read();
      if (known == null) {
        return; // This member never belonged to a cluster, so there is no membership to rewrite.
      }
      Serializer serializer = Serializer.using(RaftTypes.STORAGE);
      Configuration raft = serializer.decode(known);
      // The new member list must supersede every membership change that is already in the log.
      long index = Math.max(last, Math.max(raft.index(), before.index()));
      TreeMap<String, LogConfig.MemberAddress> self = new TreeMap<>();
      self.put(config.member(), config.self());
      members.write(new Roster(index, self).encode());
      Instant now = Instant.now();
      RaftMember voter =
          new DefaultRaftMember(MemberId.from(config.member()), RaftMember.Type.ACTIVE, now);
      byte[] alone =
          serializer.encode(
              new Configuration(
                  index, raft.term(), now.toEpochMilli(), new ArrayList<>(List.of(voter))));
      ConfigurationFile.replace(config.directory(), alone);
      SmallFile owed = new SmallFile(config.directory(), LostLogGuard.FILE, LostLogGuard.MAX_BYTES);
      boolean voted =
          raft.members().stream()
              .anyMatch(
                  member ->
                      member.memberId().id().equals(config.member())
                          && member.getType() == RaftMember.Type.ACTIVE);
      if (!voted || owed.read() != null) {
        log.warn(
            "{} had not finished copying the Raft log from the other members. The missing log"
                + " entries are lost.",
            config.member());
      }
      owed.delete();
      FirstComer.file(config).delete();
      log.warn(
          "{} continues as the only member of cluster {} from log entry {}. The previous members"
              + " were {}.",
          config.member(),
          config.cluster(),
          index,
          before.members().keySet());
    } catch (UncheckedIOException | IllegalArgumentException e) {
      throw new LogRefusedException(String.valueOf(e.getMessage()), e);
    }
  }
}
