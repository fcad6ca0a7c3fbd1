/**
 * Versions of file sets in the cluster's log, and their way to every member: {@code VersionTable}
 * has them, {@code LocalSet} follows it on this host, {@code LeaderSteps} decides.
 *
 * <p>Before a reload, a member with unpublished edits runs the {@code check} command on the
 * combined files. If a file changes during that check, the check runs up to three times in total.
 */
@NullMarked
package io.ssyncd.files.cluster;

import org.jspecify.annotations.NullMarked;
