/**
 * A differential test (the "peers drill") that sends the same clients to three plain HAProxy peers
 * and to three ssyncd members, and fails if ssyncd treats a client worse. {@link Scenario}, {@link
 * Deployment} and {@link Comparison} are pure. Start with {@link PeersDrill} and {@link Round}.
 *
 * <p>The rounds take the 22 configurations (sites) of the class {@code Sites} in turn. They cover
 * TLS, host routing, TCP mode, shared tables, {@code server-template}, 200 servers, long keys, all
 * key types, threads, bans and rate limits. A scenario mixes traffic, reloads and restarts under
 * traffic, rolling changes of servers and tables, server outages, {@code set table}, {@code clear
 * table}, planned handovers, crashes, floods and lost quorums. Every site also has the ban lists of
 * {@link Bans}, which are compared on all balancers after each step. A round fails if plain peers
 * treat a request correctly and ssyncd does not:
 *
 * <ul>
 *   <li>{@code MOVED}: The client does not reach the address on which it logged in.
 *   <li>{@code BLOCKED}: The client is denied, or gets an error or no response.
 *   <li>{@code MISROUTED}: The client reaches another backend, or arrives with another {@code
 *       X-Forwarded-For}.
 *   <li>{@code ADMITTED}: The client is served although it is banned or over its limit.
 * </ul>
 *
 * <p>A balancer whose daemon is dead or hangs need not have the changes that it has missed.
 *
 * <p>A round also fails if a wait times out, for example because ssyncd refuses a handover between
 * identical balancers.
 *
 * <p>These rules keep luck and timing out of the result:
 *
 * <ul>
 *   <li>A login names its server, and every backend balances all other requests to a spare server.
 *       A client without a usable entry therefore never reaches its old server by chance.
 *   <li>Before a crash or restart of the serving balancer, the drill waits until ssyncd has
 *       committed all changes. After an unplanned election, it exempts the clients with uncommitted
 *       changes. Neither applies to the clients of {@link Bans}, which are exempt only if a restart
 *       of HAProxy may have hidden their {@code clear table}.
 *   <li>During a reload, only returning and already denied clients send requests, because both
 *       setups can lose a change that races with the reload. Responses of the stopping process are
 *       ignored, because it empties its tables.
 *   <li>Only the flooded table is too small, and its keys are not compared, because HAProxy's
 *       choice of an entry to evict is not reproducible.
 *   <li>The drill raises the hold's time limit to 30 s, because an overloaded host can need more
 *       than 5 s to fill the tables.
 *   <li>The drill replaces keepalived. It sends clients to the leader once its track file allows
 *       that, and to the plain peer with the same configuration. The mishap drill tests the VIP
 *       itself.
 * </ul>
 */
@NullMarked
package io.ssyncd.testkit.differential;

import org.jspecify.annotations.NullMarked;
