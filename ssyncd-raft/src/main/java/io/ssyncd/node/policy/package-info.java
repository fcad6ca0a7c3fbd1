/**
 * Decides who should lead and what goes into keepalived's track file. Internal API. {@link
 * io.ssyncd.node.policy.LeadershipPolicy} holds all rules, and {@code leader.LeadershipPart}
 * carries out its decisions. Nothing in this package uses a clock, a thread or I/O, so a simulation
 * can run it on a virtual clock.
 *
 * <p>{@code FactCollector} gathers the facts. A leader that is removed or has a full disk also uses
 * the policy's order of successors.
 *
 * <p>A member that served without a quorum requests leadership, although followers also forward
 * their sessions. Forwarding omits sessions that are older than the daemon. A balancer knows that
 * it holds the VIP only from {@code promotion.vip} or keepalived's notify FIFO.
 */
@NullMarked
package io.ssyncd.node.policy;

import org.jspecify.annotations.NullMarked;
