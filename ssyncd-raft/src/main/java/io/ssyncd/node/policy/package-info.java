/**
 * Decides who should lead and what goes into keepalived's track file. Internal API. {@link
 * io.ssyncd.node.policy.LeadershipPolicy} holds all rules, and {@code leader.LeadershipController}
 * carries out its decisions. Nothing in this package uses a clock, a thread or I/O, so a simulation
 * can run it on a virtual clock.
 */
@NullMarked
package io.ssyncd.node.policy;

import org.jspecify.annotations.NullMarked;
