/**
 * Decides what happens to one stick-table entry, in both modes. No class has a clock or does I/O.
 * Start with {@link Reconciler}, and see docs/internals/design/haproxy.md for the design decisions.
 *
 * <ul>
 *   <li>{@link Observation}, its {@link Base} and {@link Replicated} are the input, and {@link
 *       Action} is the result. {@link Mode} has the only rules in which the modes differ.
 *   <li>{@link ValueMerge} orders tags and counters by their versions.
 *   <li>{@link StickChange} is the proposal, which the leader and the balancers apply alike.
 *   <li>{@link RecentWrites} finds the base of an update that has crossed a write, and {@link
 *       RecentAssignments} recognises a move that only a slow response has caused.
 *   <li>{@link ClearedEntries} holds the losses that await the other balancers' votes.
 * </ul>
 */
@NullMarked
package io.ssyncd.haproxy.reconcile;

import org.jspecify.annotations.NullMarked;
