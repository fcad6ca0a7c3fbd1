package io.ssyncd.log.atomix.formation;

import io.ssyncd.log.atomix.roster.ClusterIdentity;
import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import org.jspecify.annotations.Nullable;

/**
 * Asks a member for its {@link PeerState}, and optionally for its vote in a {@link
 * FormationBallot}.
 *
 * @param ballot the Paxos ballot, or 0 for a request that changes nothing
 * @param proposal the identity to accept, or null in a prepare request
 */
public record StateRequest(long ballot, @Nullable ClusterIdentity proposal) {
  /** The only subject that members of different clusters exchange. */
  public static final String SUBJECT = "ssyncd-meet";

  public static final StateRequest QUERY = new StateRequest(0, null);

  private static final int VERSION = 2;

  public byte[] encode() {
    FieldWriter to = new FieldWriter().writeU8(VERSION).writeI64(ballot);
    ClusterIdentity.write(proposal, to);
    return to.toByteArray();
  }

  /**
   * @throws IllegalArgumentException if the bytes are malformed
   */
  public static StateRequest decode(byte[] bytes) {
    FieldReader from =
        new FieldReader("the state request", bytes, 9 + ClusterIdentity.MAX_BYTES)
            .requireVersion(VERSION);
    return new StateRequest(from.readI64(), ClusterIdentity.read(from));
  }
}
