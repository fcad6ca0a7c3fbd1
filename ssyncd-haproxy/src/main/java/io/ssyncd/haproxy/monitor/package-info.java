/**
 * Checks the local HAProxy's tables, rules and servers, compares them with those of the other
 * balancers, and ends the hold.
 *
 * <h2>The admin socket</h2>
 *
 * <p>{@code AdminSocketFinder} finds it unless it is configured. Each use opens an interactive
 * connection. Before ssyncd ends the hold or trusts a list of keys, {@code show peers} must show
 * its own peer connection, which proves that both sockets lead to the same process.
 *
 * <ul>
 *   <li>{@code show peers}: Before a process's first write. A flag proves that the old process has
 *       transferred all entries. Only then does a missing entry count as cleared.
 *   <li>{@code show table}: Before a process's first write. Gives each table's {@code size}.
 *   <li>{@code show servers state}: About once a second. Gives the servers' names, IDs, addresses
 *       and health.
 *   <li>{@code show stat}: Every two seconds, from HAProxy 3.4. Gives the published backends.
 *   <li>{@code show table NAME}: In place of the periodic read, from 5,000 entries. Lists the keys,
 *       using about a tenth of a core.
 *   <li>{@code set var proc.ssyncd_connected}: At each connection. Keeps up the hold after a
 *       reload.
 *   <li>{@code set var proc.ssyncd_filled}: After a process's first write. Ends the hold.
 * </ul>
 *
 * <p>Each balancer polls the others for their tables and servers ({@code InventoryExchange}),
 * outside the Raft log. An unchanged list is not sent again.
 */
@NullMarked
package io.ssyncd.haproxy.monitor;

import org.jspecify.annotations.NullMarked;
