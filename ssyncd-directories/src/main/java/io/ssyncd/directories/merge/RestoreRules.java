package io.ssyncd.directories.merge;

/**
 * Decides which of the changes that were made while the daemon was stopped reveal a restored
 * backup. The rules look only at contents, because {@code cp -r} and a cut-off archive leave files
 * with the current time.
 */
public final class RestoreRules {
  /** More deletions than this during a stop need an operator. */
  public static final int MAX_DELETIONS = 10;

  /** What a changed file says about a restore. */
  public enum Evidence {
    NONE,
    /** The file is shorter. It is evidence if it is the beginning of the indexed file. */
    IF_PREFIX,
    EARLIER_CONTENTS
  }

  private RestoreRules() {}

  /**
   * Judges a file that was not renamed to its path. An empty file is no evidence, because logs are
   * truncated routinely. Neither is the return of a short-lived file, such as a lock.
   *
   * @param heldBefore whether the path has had the found data before its indexed contents
   */
  public static Evidence judge(Version indexed, Content found, boolean heldBefore) {
    Content last = indexed.content();
    if (!found.isFile() || found.size() == 0) {
      return Evidence.NONE;
    }
    if (indexed.isTombstone()) {
      return (heldBefore || last.hasSameData(found)) && !indexed.allowsEarlySweep()
          ? Evidence.EARLIER_CONTENTS
          : Evidence.NONE;
    }
    if (heldBefore && !last.hasSameData(found)) {
      return Evidence.EARLIER_CONTENTS;
    }
    return found.size() < last.size() ? Evidence.IF_PREFIX : Evidence.NONE;
  }

  /**
   * @param files the files that were deleted during the stop, except renamed and exempt ones. New
   *     files count too, because they are the ones that a backup lacks.
   */
  public static boolean mustHoldDeletions(int maxDeletePercent, long files) {
    return maxDeletePercent < 100 && files > MAX_DELETIONS;
  }
}
