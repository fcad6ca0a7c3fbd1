/**
 * Records file set versions in the Raft log and rolls them out to all members. Start with {@link
 * FileSetClusterService}.
 *
 * <ul>
 *   <li>{@code FileSetVersionTable} holds the replicated versions.
 *   <li>{@code FileSetWorker} installs them on this host.
 *   <li>{@code FileSetRolloutPlanner} makes the leader's rollout decisions.
 * </ul>
 *
 * <p>Each member validates a new version with the configured {@code check} command before
 * installing it. A member with unpublished edits runs the command again before it reloads its
 * service, this time on the installed version plus the edits. If a file changes during that check,
 * the check is repeated, up to three runs in total.
 */
@NullMarked
package io.ssyncd.files.cluster;

import org.jspecify.annotations.NullMarked;
