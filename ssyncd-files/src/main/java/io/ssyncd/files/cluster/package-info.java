/**
 * Records file set versions in the Raft log and rolls them out to all members. Start with {@link
 * FileSetClusterService}. {@code FileSetVersionTable} holds the replicated versions, {@code
 * FileSetWorker} applies them on this host, and {@code FileSetRolloutPlanner} makes the leader's
 * rollout decisions.
 *
 * <p>Before it reloads its service, a member with unpublished edits runs the {@code check} command
 * on the installed version together with those edits. If a file changes during that check, the
 * check runs up to three times in total.
 */
@NullMarked
package io.ssyncd.files.cluster;

import org.jspecify.annotations.NullMarked;
