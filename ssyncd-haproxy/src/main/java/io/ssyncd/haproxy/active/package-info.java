/**
 * Lets all balancers serve at once. See docs/internals/design/active-active.md for the design
 * decisions.
 *
 * <h2>Active-active sticky entries</h2>
 *
 * <p>No member ingests. Each one, including the leader, proposes its changes through these classes:
 *
 * <ul>
 *   <li>{@code ConflictResolver}: Turns an update into a change: the new entry, and the version
 *       that it replaced (its base). Undoes a stale assignment at once.
 *   <li>{@code ChangeProposer}: Holds the change until its outcome is applied locally, and retries
 *       it with each new leader. Up to four requests are in flight, but only one for each key.
 *   <li>{@code ProposalRouter}: Carries the request to the leader, and converts its timestamps.
 *   <li>{@code ProposalQueue}: Decides each proposal when it enters a batch, so {@code
 *       cluster.commit-interval} bounds the disk syncs.
 *   <li>{@code FeedSync}: Writes each applied entry to HAProxy, in every Raft role.
 * </ul>
 *
 * <p><b>Expiry.</b> Each member examines the records that expire within two seconds, and proposes
 * its later use if it has one. The leader proposes the deletions, which fail if a renewal came
 * first.
 *
 * <p><b>Cleared entries.</b> Absence from one HAProxy deletes nothing. {@code ClearedEntries} holds
 * the losses that only {@code clear table} explains, and {@code LossPoll} asks the other balancers
 * about them. If all have lost an entry, the leader proposes the same conditional deletion as for
 * an expiry. Otherwise each balancer restores the entry, and {@code LossLog} says why.
 *
 * <p><b>Purges.</b> A request carries the last purge or clear that has run in its HAProxy. The
 * leader refuses a change that a later one has overtaken, and the erasure then discards that
 * change; see {@code Tombstones}.
 *
 * <h2>Summed counters</h2>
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
 * <p>A member has one request with at most 32 KiB of counters in flight to each other balancer. The
 * leader holds at most 256 requests with proposals, and the senders retry the others. At most 256
 * tables are summed.
 */
@NullMarked
package io.ssyncd.haproxy.active;

import org.jspecify.annotations.NullMarked;
