/**
 * Takes this balancer's changes to the leader and to the other balancers, in both modes. See
 * docs/internals/design/haproxy.md for the design decisions.
 *
 * <ul>
 *   <li>{@link ChangeProposer} holds each change in {@link PendingChanges} until the replica shows
 *       its outcome, and retries it with each new leader. {@link ProposalSchedule} allows four
 *       requests in flight, but each key is in only one.
 *   <li>{@link DirectSender} sends new entries, decisions and uses to the other balancers, and
 *       {@link DirectReceiver} makes their changes pending here too.
 *   <li>{@code ProposalRouter} carries a request to the leader, whose {@code ProposalQueue} decides
 *       it when it enters a batch. The leader holds at most 256 requests, and the senders retry the
 *       others.
 * </ul>
 *
 * <p>A request and a direct message carry the last purge or clear that has run in their HAProxy.
 * The receiver refuses a change that a later one has overtaken; see {@code Tombstones}.
 */
@NullMarked
package io.ssyncd.haproxy.share;

import org.jspecify.annotations.NullMarked;
