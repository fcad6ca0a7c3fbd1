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
 * <p>A member with unpublished edits runs the {@code check} command again before it reloads its
 * service. That check covers the installed version together with the edits. It is repeated if a
 * file changes meanwhile, up to three runs in total.
 */
@NullMarked
package io.ssyncd.files.cluster;

import org.jspecify.annotations.NullMarked;
