package io.ssyncd.directories.merge;

/**
 * Decides whether a member's unpublished deletions need an operator's confirmation. Replacements by
 * older files or earlier contents count as deletions, and renames do not. Short-lived and exempt
 * files count only if the directory is emptied. A file's age comes from its birth time, so old
 * files that were moved in stay protected. Exempt files are left out of the total, so a large cache
 * does not raise the limit.
 */
public final class DeletionBrake {
  /** Up to this many deletions in an hour are always allowed, unless they empty the directory. */
  public static final int ALWAYS_ALLOWED = 100;

  private DeletionBrake() {}

  /**
   * @param files the files in the index that are not exempt, which still include the waiting
   *     deletions
   * @param waiting the deletions that are not yet published
   * @param recent the deletions that were published in the last hour without confirmation
   * @param emptied whether the index has several files, and all are among the waiting deletions
   */
  public static boolean mustHold(
      int maxDeletePercent, long files, long waiting, long recent, boolean emptied) {
    if (maxDeletePercent >= 100) {
      return false;
    }
    long total = waiting + recent;
    return emptied
        || (waiting > 0
            && total > ALWAYS_ALLOWED
            && total * 100 > (files + recent) * maxDeletePercent);
  }
}
