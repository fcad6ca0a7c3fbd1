/**
 * Records file set versions in the Raft log and rolls them out to all members. Start with {@link
 * ClusterFiles}. {@code FileSetVersionTable} holds the replicated versions, {@code LocalSet}
 * applies them on this host, and {@code FileSetRolloutPlanner} makes the leader's rollout
 * decisions.
 *
 * <p>Before a reload, a member with unpublished edits runs the {@code check} command on the
 * combined files. If a file changes during that check, the check runs up to three times in total.
 */
@NullMarked
package io.ssyncd.files.cluster;

import org.jspecify.annotations.NullMarked;
