package io.ssyncd.directories;

import io.ssyncd.node.Warning;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.SortedMap;

/**
 * The operator API of a member's shared directories. Commands block until they finish. They throw
 * {@link RefusedException} for an invalid request; other failures may be temporary. Paths are
 * written as {@link RawPaths#display} shows them, relative to the directory or absolute. An empty
 * path selects the whole directory. Thread-safe.
 */
public interface Directories extends AutoCloseable {
  /** The maximum number of files in a {@link Listing}. */
  int MAX_LISTED = 10_000;

  /** Returns the status of the directories that this member holds, sorted by name. Never blocks. */
  List<DirectoryStatus> status();

  /** Never blocks. */
  List<Warning> warnings();

  /**
   * Lists the files at or below a path that the reachable members keep, sorted by path.
   *
   * @param conflicts true for the losers of conflicts, and false for the trash
   */
  Listing listKept(String name, String path, boolean conflicts) throws IOException;

  /** Moves the losers of conflicts at or below a path to the trash, on all reachable members. */
  Result dismissConflicts(String name, String path) throws IOException;

  /** Deletes the files in the trash at or below a path for good, on all reachable members. */
  Result emptyTrash(String name, String path) throws IOException;

  /**
   * Brings kept files back from any reachable member, as new local writes. If the path is a kept
   * file, its newest copy replaces the current file, which is kept in turn. If the path is a
   * directory, its deleted files return.
   *
   * @param id selects one kept file instead of the newest; empty for none
   * @param since unless it is the epoch, deleted and replaced files return as they were at this
   *     time
   */
  Result restore(String name, String path, String id, Instant since) throws IOException;

  /**
   * Reverts the held local changes, or refills a directory whose marker is missing, from the other
   * members. Returns when the refill has begun, with the number of reverted changes.
   */
  Result refill(String name) throws IOException;

  /** Publishes a held mass deletion, and returns the number of changes. */
  Result confirm(String name) throws IOException;

  /**
   * Makes one member's copy win where the members' files differed when they joined. Returns when
   * the reachable members know the choice, with the number of paths that have waited for it.
   */
  Result choose(String name, String member) throws IOException;

  /**
   * Compares the trees on the disks of all members, independently of their indexes. Entries that
   * differ are compared again for a short time, so that changes in transit do not count.
   *
   * @param readContents whether to hash every file, or to compare only sizes and attributes
   */
  Comparison verify(String name, boolean readContents) throws IOException;

  @Override
  void close();

  /**
   * @param truncated whether more than {@link #MAX_LISTED} files match
   * @param problems one sentence for each member that did not respond
   */
  record Listing(List<KeptFile> files, boolean truncated, List<String> problems) {}

  /**
   * @param count the number of files that the command changed
   * @param problems a bounded number of sentences about files or members that it could not handle
   */
  record Result(long count, List<String> problems) {}

  /**
   * The members are proven equal only if {@code differences} and {@code problems} are both empty.
   *
   * @param entries the number of entries on each member that responded
   * @param differences a bounded number of differing entries
   * @param problems sentences about members that did not respond and entries that were not compared
   */
  record Comparison(
      SortedMap<String, Long> entries, List<Difference> differences, List<String> problems) {}

  /**
   * @param descriptions for each member, a description of the entry such as "absent"
   */
  record Difference(String path, SortedMap<String, String> descriptions) {}

  /** An invalid request, which a retry cannot repair. */
  final class RefusedException extends IOException {
    private static final long serialVersionUID = 1;

    public RefusedException(String message) {
      super(message);
    }
  }
}
