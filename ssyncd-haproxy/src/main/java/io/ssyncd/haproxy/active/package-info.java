/**
 * Sums counters across the balancers, in either mode. See docs/internals/design/active-active.md
 * for the design decisions.
 *
 * <ul>
 *   <li>{@code SummedTables}: Copies HAProxy's entries into the own share, withdraws those that
 *       HAProxy has lost, refills a restarted HAProxy, and writes {@code NAME.others}.
 *   <li>{@code CounterExchange}: Sends the changed keys to each balancer every 20 ms, and all keys
 *       to one that has restarted.
 *   <li>{@code CounterStore}: Holds all shares, and finds the sums that expire or start a new
 *       period.
 *   <li>{@code ShareRecovery}: Fetches the shares of absent balancers, and the own share after a
 *       reboot, from the {@code ShareCopies} of the other members.
 *   <li>{@code CounterSum}: Adds the shares.
 * </ul>
 *
 * <p>{@code NAME.others} leaves the own share out. The local count is therefore always current, and
 * a dead daemon still leaves a limit for each balancer. Values are absolute, so nothing counts
 * twice. A new HAProxy process may or may not have inherited an entry, so the higher of its count
 * and the share wins.
 *
 * <p>A member has one request with at most 32 KiB of counters in flight to each other balancer. At
 * most 256 tables are summed.
 */
@NullMarked
package io.ssyncd.haproxy.active;

import org.jspecify.annotations.NullMarked;
