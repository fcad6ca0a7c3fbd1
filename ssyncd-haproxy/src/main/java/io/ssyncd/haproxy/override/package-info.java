/**
 * Replicates HAProxy's run-time changes: server states, weights, and entries of maps and ACLs. This
 * package is internal; see docs/internals/design/overrides.md. Text from HAProxy is ISO-8859-1, so
 * that each character is one byte. Map contents are secret, and appear in no message.
 *
 * <p>One thread for each record kind reads and writes, because a read that overlapped a write would
 * mistake it for an operator's change. The node's promotion, standby sync and hold wait for that
 * thread. It compares three values:
 *
 * <ul>
 *   <li>Configured ({@code ServerStates}, {@code MapFile}): {@code show servers state} has the
 *       configured state and weight. A map's file is parsed if it has not changed since the process
 *       started.
 *   <li>Observed ({@code RuntimeState}): The last read or write. A read that differs from it is an
 *       operator's change. A new process starts from its configured values, so it undoes nothing.
 *   <li>Wanted ({@code OverrideLedger}): The pending local change, or else the replicated override
 *       if it applies, or else the configured value
 * </ul>
 *
 * <h2>Restarts of the daemon</h2>
 *
 * <p>A value that differs from the wanted one may be an operator's change, or an override that was
 * deleted while the daemon was down. Only the observed value tells them apart, so {@code
 * StateFiles} stores it, with the pending changes. A checkpoint holds the maps, and a small file
 * the keys that changed since. A write's keys are saved before the write, and a change is saved
 * before it is proposed. Only pending changes are synced, because a power loss also ends the
 * HAProxy process.
 *
 * <p>Without that file, a change in an old process is dated to the start of the process. It is
 * adopted, unless the cluster knows of a later one. Until a restarted member has caught up, it
 * writes only new processes, from its own log. A process that it wrote before can be newer than
 * that log.
 *
 * <h2>Conflicts and deployments</h2>
 *
 * <p>{@code ProposalArbiter} lets the later change win. With commit order instead, a member that
 * was cut off, or that repeats a proposal, would undo newer changes. A change is dated after the
 * record that its member saw, so clock skew cannot make it lose to that record. A return to the
 * configured value is stored like any other change, and is deleted by the rule below. It thus
 * defeats the older change of a member that is cut off, and reaches a balancer whose files differ.
 * {@code overrides reset} deletes at once, and wins only while the leader's deletion history
 * remembers it.
 *
 * <p>An override holds the configured values that it replaces. A balancer that has loaded others,
 * or whose files have the same values, adds itself to {@code supersededOn}, and the leader deletes
 * the record when all balancers are listed. Deleting it at the first reload would withdraw it from
 * the balancers with the old files. Keeping it would revive it after a later rollback. A balancer
 * also lists itself if the changed server or entry is gone there; see {@code
 * RuntimeState.Relevance}.
 *
 * <p>A backend that would lose most of its servers takes back those that another balancer has
 * already replaced. HAProxy does not show a command that changes nothing, so ssyncd cannot tell
 * whether a script has reached this balancer yet.
 *
 * <h2>Order and text</h2>
 *
 * <p>A record holds all occurrences of one key. Each has the key of the file's entry that it
 * precedes, and a rank among the entries there. The file's previous key and the line number take
 * over if an edit removes that entry. {@code MapFile.place} keeps the longest run of entries that
 * are still in order, so one insertion changes one record. Ranks derive from the list alone, so
 * balancers that receive the same commands propose the same records.
 *
 * <p>The code relies on this behaviour of HAProxy 2.6 and 3.4:
 *
 * <ul>
 *   <li>A backslash quotes any character. A line that ends in {@code <<} starts a payload, in 3.4
 *       even with a suffix and after a quoted blank. {@code AdminSocket.quote} also quotes {@code
 *       <}. Only an empty value uses a payload.
 *   <li>{@code show map} prints the key and the value unquoted, with one blank between them. {@code
 *       MapKeyFinder} looks up each possible key of a new line with several blanks.
 *   <li>{@code set map} and {@code del map} affect all duplicates in 2.6, and one in 3.4. {@code
 *       MapWrite} selects duplicates by reference.
 *   <li>{@code set map} changes neither the version nor the count. Maps are dumped periodically. A
 *       changed count or version only brings that forward.
 *   <li>A commit truncates a running dump, and discards concurrent changes. A dump counts only if
 *       the version is unchanged. ssyncd compares the map again just before its own commit.
 *   <li>A connection to the admin socket outlasts a reload. The old process is read once more.
 * </ul>
 */
@NullMarked
package io.ssyncd.haproxy.override;

import org.jspecify.annotations.NullMarked;
