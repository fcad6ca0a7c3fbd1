/**
 * Turns readiness into leadership decisions. Start with {@link
 * io.ssyncd.node.readiness.MemberReadinessRanking}, which compares members; {@link
 * io.ssyncd.node.readiness.HandoverPolicy} decides when a leader hands over. Neither does I/O or
 * reads a clock. {@code status.ReadinessMonitor} computes their input.
 *
 * <p>Members report their readiness outside the Raft log. The ranking is a strict partial order.
 *
 * <p>A handover follows these rules:
 *
 * <ul>
 *   <li>The successor must be a reachable, caught-up balancer that is not in maintenance mode. A
 *       member that was leader within the last 2 s is excluded, because such a member has usually
 *       crashed and only appears reachable.
 *   <li>A leader with a fault waits 1 s before it hands over, because the successor may have the
 *       same fault and not have reported it yet. The leader does not wait if it already had the
 *       fault before its election.
 *   <li>Two faults count as equally severe: a Pound that sends no session events, and a Pound that
 *       rejects replicated sessions. The leader does not hand over just to trade one for the other,
 *       because the sessions that it is serving would be lost.
 *   <li>ssyncd does not restart a Pound that sends no session events, because a restart drops
 *       client connections.
 *   <li>A leader also chooses its successor by readiness when it shuts down, is removed or has a
 *       full disk.
 *   <li>A leader may hand over to another member because that member holds the VIP. If keepalived
 *       moves the VIP to the leader, the leader does not hand over to a VIP holder with worse
 *       readiness, because that member would hand leadership straight back.
 *   <li>A member in maintenance mode that wins an election hands leadership over immediately, as a
 *       witness does, and replicates no local changes.
 * </ul>
 */
@NullMarked
package io.ssyncd.node.readiness;

import org.jspecify.annotations.NullMarked;
