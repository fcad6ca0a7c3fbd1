package io.ssyncd.log.atomix;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.atomix.base.ChecksummedFile;
import io.ssyncd.log.atomix.net.Transport;
import io.ssyncd.log.atomix.peers.RaftPeerProber;
import io.ssyncd.log.atomix.roster.MemberList;
import io.ssyncd.log.atomix.roster.Membership;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Determines whether this member was removed from its cluster. Thread-safe.
 *
 * <p>A member that was down or cut off never applies its own removal. It only sees that peers
 * reject it as a non-member. A peer that missed this member's addition or move does the same, and
 * with TLS its rejection carries no details. A majority knows of every committed change, so
 * rejections count only if the remaining members are no majority.
 *
 * <p>One rejecting peer's name is stored, because the peers may be down when this member restarts.
 * It counts until that peer accepts this member or this member has a quorum.
 */
final class RemovalTracker {
  private static final Logger log = LoggerFactory.getLogger(RemovalTracker.class);

  private final Membership membership;
  private final Transport transport;
  private final RaftPeerProber peers;
  private final BooleanSupplier hasJoined;
  private final BooleanSupplier hasQuorum;
  private final BooleanSupplier isConfigurationCommitted;
  private final ChecksummedFile file;
  private volatile @Nullable String rejectedBy;

  RemovalTracker(
      LogConfig config,
      Membership membership,
      Transport transport,
      RaftPeerProber peers,
      BooleanSupplier hasJoined,
      BooleanSupplier hasQuorum,
      BooleanSupplier isConfigurationCommitted) {
    this.membership = membership;
    this.transport = transport;
    this.peers = peers;
    this.hasJoined = hasJoined;
    this.hasQuorum = hasQuorum;
    this.isConfigurationCommitted = isConfigurationCommitted;
    file = new ChecksummedFile(config.directory(), "rejected-by", MemberList.MAX_BYTES);
    byte[] stored = file.read();
    rejectedBy = stored == null ? null : new String(stored, StandardCharsets.UTF_8);
  }

  /** Never blocks. A member that has not been added yet does not count as removed. */
  boolean isRemoved() {
    return hasJoined.getAsBoolean()
        && (!membership.includesLocalMember() || rejectingPeer() != null);
  }

  /** Returns the peer whose rejection still counts, or null. Never blocks. */
  @Nullable String rejectingPeer() {
    if (!hasJoined.getAsBoolean() || hasQuorum.getAsBoolean()) {
      return null;
    }
    Set<String> members = membership.memberList().members().keySet();
    List<String> rejecting =
        members.stream().filter(peer -> transport.membershipRejectionReason(peer) != null).toList();
    // Until a removal is committed, the informed majority may include the removed member.
    int size = members.size() + (isConfigurationCommitted.getAsBoolean() ? 0 : 1);
    if (!rejecting.isEmpty() && (2 * rejecting.size() >= size || transport.isClusterDissolved())) {
      return rejecting.get(0);
    }
    String earlier = rejectedBy;
    return earlier == null || peers.isReachable(earlier) ? null : earlier;
  }

  /** Stores or deletes the rejection. Call periodically on one thread that may block. */
  void update() {
    String peer = rejectingPeer();
    String before = rejectedBy;
    rejectedBy = peer;
    try {
      if (peer == null && before != null) {
        file.delete();
      } else if (peer != null && !peer.equals(before)) {
        file.write(peer.getBytes(StandardCharsets.UTF_8));
      }
    } catch (UncheckedIOException e) {
      log.warn("Cannot store whether the other members reject this member.", e);
    }
  }
}
