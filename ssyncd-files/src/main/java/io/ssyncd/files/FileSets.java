package io.ssyncd.files;

import io.ssyncd.node.Warning;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;

/**
 * The operations on this member's file sets, used by operator commands, {@code status} and metrics.
 * Thread-safe; slow operations return a future. An unknown set name causes an {@link
 * IllegalArgumentException}.
 */
public interface FileSets extends AutoCloseable {
  /** Returns the status of all file sets, ordered by name. Never blocks. */
  List<FileSetStatus> status();

  /**
   * Makes all reachable members reread every file of the set, and then returns the set's status.
   */
  CompletableFuture<FileSetStatus> rescanOnReachableMembers(String set);

  /** Returns the retained versions, newest first. Never blocks. */
  List<FileSetVersion> history(String set);

  /**
   * Publishes a directory as a new version of a file set. If nothing has changed, the result is the
   * current version.
   *
   * <p>The future fails with {@link FileSetRefusedException} if the files are rejected or another
   * version was published first. It may also fail with {@link java.io.IOException} or {@link
   * io.ssyncd.log.LogUnavailableException}.
   *
   * @param sourceDirectory the directory to publish; empty for the file set's own directory
   * @param note a comment to store with the version
   * @param dryRun whether to only stage and check the version on all members, and then drop it. The
   *     dry run succeeded if the result's {@link FileSetVersion#why} is null
   * @param allowMassDeletion whether to publish even if more than half of the previous files are
   *     missing
   * @return a future that completes when the version has been rolled out successfully, dropped or
   *     rolled back; the version's state tells which
   */
  CompletableFuture<FileSetVersion> publish(
      String set,
      Optional<Path> sourceDirectory,
      String note,
      boolean dryRun,
      boolean allowMassDeletion);

  /** Publishes an earlier version again. Version 0 selects the version before the current one. */
  CompletableFuture<FileSetVersion> republishEarlierVersion(String set, long version);

  /**
   * Installs the last version that this host has stored, without needing a quorum, and returns that
   * version.
   */
  CompletableFuture<FileSetVersion> installLastLocallyStoredVersion(String set);

  /**
   * Acknowledges a file set's conflict copies (backups of overwritten local edits) on all members,
   * which clears the warning {@code files-displaced}. Works even if this member does not hold the
   * file set.
   *
   * @return one result for each member that reported copies
   */
  CompletableFuture<List<ConflictDismissalResult>> dismissConflictCopies(String set);

  /** Returns the number of this member's undismissed conflict copies, by set. Never blocks. */
  SortedMap<String, Integer> conflictCopyCounts();

  /**
   * Returns, for each file set, the locally changed paths that this member cannot publish at
   * present, such as files that are still being written. Never blocks.
   */
  SortedMap<String, List<UnpublishablePath>> unpublishablePaths();

  /**
   * Returns the file list of a version or of a member's directory.
   *
   * @param versionOrMemberName a version number or a member name; empty for this member's live
   *     directory
   */
  CompletableFuture<Manifest> manifest(String set, String versionOrMemberName);

  /**
   * Reads at most {@code maxBytes} bytes of the file content with the given hash, from this host or
   * from another member.
   */
  byte[] readFileContent(String set, Hash hash, int maxBytes) throws IOException;

  List<Warning> warnings();

  /**
   * Returns the counters by name: {@code scans}, {@code scan_ms}, {@code overflows}, {@code
   * fetched_bytes}, {@code published}, {@code publish_ms}, and {@code refused_} followed by a
   * {@link FileSetRefusedException.RefusalReason} in lower case.
   */
  SortedMap<String, Long> counters();

  /**
   * Applies new settings to an existing file set with the same path. Operations in progress finish
   * with the old settings.
   */
  void reconfigure(FileSet set);

  /**
   * Stops all file set activity on this host. If a version is being installed, that installation is
   * completed first.
   */
  @Override
  void close();
}
