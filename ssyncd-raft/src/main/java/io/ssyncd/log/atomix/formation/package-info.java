/**
 * Decides which cluster a member without a log belongs to, and keeps members with different
 * histories apart. Start with {@link JoinDecision}.
 *
 * <p>The rules ensure that one {@link io.ssyncd.log.atomix.roster.ClusterIdentity} never names two
 * histories:
 *
 * <ul>
 *   <li>The founders agree on the identity before Raft starts; see {@link FormationBallot}. A crash
 *       during the formation therefore never splits them.
 *   <li>Only a founder that still has its original directory votes freely with an empty log. Any
 *       other member first learns where the other members' logs end.
 *   <li>If a majority has lost its logs, the remaining logs continue under a new identity.
 *   <li>Every request between members carries the identity; see {@link IdentityGuard}.
 * </ul>
 */
@NullMarked
package io.ssyncd.log.atomix.formation;

import org.jspecify.annotations.NullMarked;
