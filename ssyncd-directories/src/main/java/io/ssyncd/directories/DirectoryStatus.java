package io.ssyncd.directories;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * The state of one shared directory on this member. All paths and reasons are already escaped by
 * {@link RawPaths#display}. They may contain names that uploaders chose, so they are private data,
 * and a web page must still escape them as HTML.
 *
 * @param reason why the directory is stopped or fetching is paused; otherwise empty. It names no
 *     file of the tree.
 * @param files the number of replicated files and symbolic links
 * @param entries the paths in the index, which {@link DirectoryConfig#MAX_ENTRIES} limits
 * @param scanning whether a full scan is running
 * @param unpublished local changes that are waiting to settle or to be read
 * @param toFetch the other members' changes that this member has not yet processed
 * @param lag the age of the oldest change that this member has not installed, or that any member
 *     has not published. Open, settling, held and failed entries do not count.
 * @param held local changes that are not published: on a receive-only member all of them, and
 *     otherwise a mass deletion that waits for confirmation
 * @param conflicts the losers of conflicts that this member keeps
 * @param trashDropped the files that the trash has dropped for lack of space since the index was
 *     created
 * @param trashDroppedRecently whether that has happened in the last 24 hours
 * @param unwatched the directories that are scanned every minute because inotify has no watch left
 * @param failed the number of entries that cannot be published or installed
 * @param failures up to ten of those entries
 * @param open the number of files that have been open or changing for a long time
 * @param openExamples up to ten of those files
 * @param fetchedBytes the contents received from other members since the daemon started
 */
public record DirectoryStatus(
    String name,
    Path path,
    State state,
    String reason,
    boolean receiveOnly,
    long files,
    long bytes,
    long entries,
    boolean scanning,
    long unpublished,
    long toFetch,
    Duration lag,
    long held,
    long conflicts,
    long trashFiles,
    long trashBytes,
    long trashDropped,
    boolean trashDroppedRecently,
    long watches,
    long unwatched,
    long failed,
    List<Failure> failures,
    long open,
    List<String> openExamples,
    long fetchedBytes,
    List<Peer> peers) {

  /** The overall state. If several apply, the last one in this list is reported. */
  public enum State {
    /** No change has waited longer than {@code max-lag}. */
    CURRENT,
    /** The member lags by more than {@code max-lag}. */
    BEHIND,
    /** The member is reading its tree or another member's index for the first time. */
    FIRST_COPY,
    /** A mass deletion waits for confirmation, or a receive-only member has local changes. */
    HELD,
    /** Fetching is paused, because the file system has too little free space. */
    FULL,
    /** The index is being opened. */
    STARTING,
    /** The marker is missing, so the directory may be unmounted. Nothing is replicated. */
    MARKER_MISSING,
    /** An error prevents replication. The member retries automatically. */
    STOPPED
  }

  public record Failure(String path, String reason) {}

  /**
   * This member's view of another member of the directory.
   *
   * @param error why the last request for changes failed; empty if it succeeded or none has ended
   * @param failingFor how long requests have been failing
   * @param toFetch that member's changes that this member has not yet read
   * @param settingsDiffer whether that member has other {@code members}, {@code receive-only} or
   *     {@code exclude} settings
   */
  public record Peer(
      String name, String error, Duration failingFor, long toFetch, boolean settingsDiffer) {}
}
