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
 *
 * <p>A checked version reaches the live directory through these classes:
 *
 * <ol>
 *   <li>{@code FileSetVersionTable}: Checks that the log entry is a valid next step in the rollout
 *       of the new files.
 *   <li>{@code FileSetClusterService}: Wakes the file set's thread.
 *   <li>{@code FileSetWorker}: Runs the rollout steps in order.
 *   <li>{@code FileSetVersionInstaller}: Waits until this member has applied all committed entries,
 *       and checks that the version is still the one to install. Stages the new files, and retries
 *       a failed installation. Decides whether the files about to be replaced are local edits that
 *       must be preserved. Records which version it will install.
 *   <li>{@code JournaledVersionInstaller}: Writes a journal for crash recovery.
 *   <li>{@code FileSetDirectoryUpdater}: Merges the new files with local edits, and keeps copies of
 *       edited files that it replaces.
 *   <li>{@code SecureDirectoryTree}: Renames files into place without following symlinks.
 * </ol>
 */
@NullMarked
package io.ssyncd.files.cluster;

import org.jspecify.annotations.NullMarked;
