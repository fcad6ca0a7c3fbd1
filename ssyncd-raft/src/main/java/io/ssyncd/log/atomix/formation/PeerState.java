package io.ssyncd.log.atomix.formation;

import io.ssyncd.log.atomix.codec.LastLogPosition;
import io.ssyncd.log.atomix.roster.ClusterIdentity;
import io.ssyncd.log.atomix.roster.ClusterStateResponse;
import io.ssyncd.log.atomix.roster.FormationVote;
import io.ssyncd.log.atomix.roster.VotingRestrictionAfterLogLoss;
import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import org.jspecify.annotations.Nullable;

/**
 * The response to a {@link StateRequest}. The encoding is a version byte (2) and the components in
 * order.
 *
 * @param backup the fingerprint of the backup that the member was started with, or 0
 * @param catchUpTarget the entry that a member must reach after it has lost its log
 */
public record PeerState(
    long directoryId,
    @Nullable ClusterIdentity identity,
    FormationVote vote,
    long backup,
    LastLogPosition catchUpTarget,
    ClusterStateResponse cluster) {
  private static final int VERSION = 2;
  private static final int MAX_BYTES = 64 * 1024;

  /** Returns whether the member has a Raft configuration. */
  public boolean hasJoined() {
    return !cluster.configuration().memberTypes().isEmpty();
  }

  /** Returns whether the member belongs to a cluster that may have committed entries. */
  public boolean hasHistory() {
    return identity != null
        || cluster.isClusterFormed()
        || !catchUpTarget.equals(LastLogPosition.EMPTY);
  }

  /** Returns whether the member has lost its log, and has not copied it again yet. */
  boolean isCatchingUp() {
    return !cluster.lastEntry().isAtLeastAsUpToDateAs(catchUpTarget);
  }

  /** Returns whether the member was rolled back, and does not know yet what it has lost. */
  boolean isRolledBack() {
    return catchUpTarget.equals(VotingRestrictionAfterLogLoss.UNKNOWN_TARGET);
  }

  /** Returns whether the named member has the identity, or only has yet to learn of it. */
  public boolean belongsTo(@Nullable ClusterIdentity other, String member) {
    if (other == null) {
      return identity == null && hasHistory();
    }
    return (identity != null && identity.text().equals(other.text()))
        || other.replaces(identity, member, directoryId);
  }

  public byte[] encode() {
    FieldWriter to = new FieldWriter().writeU8(VERSION).writeI64(directoryId);
    ClusterIdentity.write(identity, to);
    vote.write(to);
    to.writeI64(backup).writeBytes(catchUpTarget.encode());
    return to.writeBytes(cluster.encode()).toByteArray();
  }

  /**
   * @throws IllegalArgumentException if the bytes are malformed
   */
  public static PeerState decode(byte[] bytes) {
    FieldReader from =
        new FieldReader("the member state", bytes, MAX_BYTES).requireVersion(VERSION);
    return new PeerState(
        from.readI64(),
        ClusterIdentity.read(from),
        FormationVote.read(from),
        from.readI64(),
        new LastLogPosition(from.readI64(), from.readI64()),
        ClusterStateResponse.decode(from.readRemaining()));
  }
}
