package io.ssyncd.log.atomix;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.cluster.RaftMember;
import io.atomix.protocols.raft.cluster.impl.DefaultRaftMember;
import io.atomix.protocols.raft.storage.system.Configuration;
import io.atomix.utils.serializer.Serializer;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.atomix.base.ChecksummedFile;
import io.ssyncd.log.atomix.codec.RaftKryoRegistrations;
import io.ssyncd.log.atomix.roster.ClusterIdentity;
import io.ssyncd.log.atomix.roster.IdentityStore;
import io.ssyncd.log.atomix.roster.MemberList;
import io.ssyncd.log.atomix.roster.VotingRestrictionAfterLogLoss;
import io.ssyncd.log.atomix.storage.RaftConfigurationFile;
import java.io.UncheckedIOException;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Rewrites the stored membership to a single-member cluster, so that an operator can continue with
 * one survivor. This happens before the log is opened. The log is unchanged, so terms and indexes
 * keep increasing. Every entry in the log becomes committed, because this member alone is now a
 * majority.
 *
 * <p>The rewrite violates Raft's membership rules (Raft paper, section 6), because the former
 * members could still form a majority. It is safe only with a new cluster name or identity, which
 * makes this member and the former members reject each other.
 */
final class ForceNewCluster {
  private static final Logger log = LoggerFactory.getLogger(ForceNewCluster.class);

  private ForceNewCluster() {}

  /**
   * Rewrites the membership files. The operation is idempotent, so it can be repeated after a
   * crash.
   *
   * @param lastLogIndex the last index of the log
   * @throws LogRefusedException if the files cannot be read or written
   */
  static void resetToSingleMemberCluster(LogConfig config, long lastLogIndex)
      throws LogRefusedException {
    try {
      ChecksummedFile members =
          new ChecksummedFile(config.directory(), "members", MemberList.MAX_BYTES);
      byte[] storedRoster = members.read();
      MemberList before =
          storedRoster == null ? MemberList.fromConfig(config) : MemberList.decode(storedRoster);
      ChecksummedFile copy = RaftConfigurationFile.backupFile(config.directory());
      byte[] storedConfiguration = copy.read();
      if (storedConfiguration == null) {
        // No Raft configuration is stored, so this member never belonged to a cluster and has no
        // membership to rewrite.
        return;
      }
      replaceIdentity(config);
      Serializer serializer = Serializer.using(RaftKryoRegistrations.STORAGE);
      Configuration raft = serializer.decode(storedConfiguration);
      // Give the new member list the highest known log index. Log replay ignores membership changes
      // up to the stored list's index, so no old change can overwrite the new list.
      long index = Math.max(lastLogIndex, Math.max(raft.index(), before.index()));
      TreeMap<String, LogConfig.MemberAddress> self = new TreeMap<>();
      self.put(config.member(), config.self());
      members.write(new MemberList(index, self).encode());
      Instant now = Instant.now();
      RaftMember voter =
          new DefaultRaftMember(MemberId.from(config.member()), RaftMember.Type.ACTIVE, now);
      byte[] singleMemberConfiguration =
          serializer.encode(
              new Configuration(
                  index, raft.term(), now.toEpochMilli(), new ArrayList<>(List.of(voter))));
      RaftConfigurationFile.overwriteFileAndBackup(config.directory(), singleMemberConfiguration);
      ChecksummedFile catchUpFile =
          new ChecksummedFile(
              config.directory(),
              VotingRestrictionAfterLogLoss.FILE,
              VotingRestrictionAfterLogLoss.MAX_BYTES);
      boolean wasVoter =
          raft.members().stream()
              .anyMatch(
                  member ->
                      member.memberId().id().equals(config.member())
                          && member.getType() == RaftMember.Type.ACTIVE);
      if (!wasVoter || catchUpFile.read() != null) {
        log.warn(
            "{} had not finished copying the Raft log from the other members. The missing log"
                + " entries are lost.",
            config.member());
      }
      catchUpFile.delete();
      PairModeJoinHandler.autoJoinedMemberNameFile(config).delete();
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

  private static void replaceIdentity(LogConfig config) {
    IdentityStore store = new IdentityStore(config.directory());
    ClusterIdentity old = store.identity();
    store.setIdentity(
        new ClusterIdentity(
            new SecureRandom().nextLong(),
            Map.of(config.member(), store.directoryId()),
            old == null ? 0 : old.backup(),
            old == null ? 0 : old.restoredIndex()));
  }
}
