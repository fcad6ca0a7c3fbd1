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
 *
 * <h2>The identity</h2>
 *
 * <p>The identity has 64 random bits and is stored in {@code log/cluster-id}. The handshake does
 * not carry it, because it can change while connections are open.
 *
 * <ul>
 *   <li>Members with empty directories start. They agree on an identity by single-decree Paxos
 *       before Raft starts, so a crash cannot split them.
 *   <li>A member without a log finds a cluster. It stores that cluster's identity. If it finds
 *       several, it joins the one with a majority, or waits.
 *   <li>A member is configured alone. It first listens for former peers, and joins their cluster;
 *       see {@link SoleFounder}. If they call only after it has formed a cluster, and have a
 *       majority, it stops committing.
 *   <li>A majority has lost its logs, and all members respond. The longest remaining log continues,
 *       and may lack acknowledged writes. The members warn in their logs and change to a new
 *       identity, so the old directories are rejected if they return.
 *   <li>The stored data has no identity. The leader commits one when all members respond. Each
 *       directory has a random ID, and the identity lists those of the members at that time. No
 *       other log without an identity is accepted.
 *   <li>A majority starts with the same backup. Each founder turns the file into the same snapshot
 *       and first log entries. The log continues after the backup's index, with a new identity. Old
 *       members without a quorum are ignored.
 *   <li>{@code -M} promotes a host in pair mode. The host replaces its identity.
 * </ul>
 *
 * <p>A voter that lost its data directory has forgotten which log entries it acknowledged. It
 * therefore waits until a majority that still has its logs responds, or until all members do. Until
 * it has caught up with the longest of those logs, it does not stand for election, and votes only
 * for candidates that have.
 */
@NullMarked
package io.ssyncd.log.atomix.formation;

import org.jspecify.annotations.NullMarked;
