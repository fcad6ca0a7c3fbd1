package io.ssyncd.log.atomix.roster;

import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import org.jspecify.annotations.Nullable;

/**
 * A member's state as an acceptor in the single-decree Paxos that chooses a new cluster's identity
 * (Lamport, Paxos Made Simple, section 2.2).
 *
 * @param promised the highest ballot that this member has seen
 * @param acceptedBallot the ballot of {@code accepted}, or 0
 */
public record FormationVote(
    long promised, long acceptedBallot, @Nullable ClusterIdentity accepted) {
  public static final FormationVote NONE = new FormationVote(0, 0, null);

  /** Returns the state after a prepare request, which has no proposal, or an accept request. */
  public FormationVote after(long ballot, @Nullable ClusterIdentity proposal) {
    if (ballot < promised) {
      return this;
    }
    return proposal == null
        ? new FormationVote(ballot, acceptedBallot, accepted)
        : new FormationVote(ballot, ballot, proposal);
  }

  public void write(FieldWriter to) {
    ClusterIdentity.write(accepted, to.writeI64(promised).writeI64(acceptedBallot));
  }

  public static FormationVote read(FieldReader from) {
    return new FormationVote(from.readI64(), from.readI64(), ClusterIdentity.read(from));
  }
}
