package io.ssyncd.files;

/**
 * A local edit that was overwritten when a file set version was installed. Overwritten file content
 * is saved in a backup file (a conflict copy). A reverted deletion or permission change has no such
 * copy.
 *
 * @param path the edited path, relative to the file set's directory
 * @param conflictCopyPath the path of the conflict copy, relative to that directory; empty if there
 *     is no copy
 * @param previousVersion the version that the directory held before, or 0 for none
 * @param overwritingVersion the version that overwrote the edit
 * @param undoneOwnerAndMode the owner and mode that the user had set, formatted by {@link
 *     RevertedLocalChanges#describeOwnerAndMode}; empty if there is a copy
 */
public record OverwrittenLocalEdit(
    String path,
    String conflictCopyPath,
    OverwriteCause cause,
    long previousVersion,
    long overwritingVersion,
    String undoneOwnerAndMode) {
  public boolean hasConflictCopy() {
    return undoneOwnerAndMode.isEmpty();
  }

  /**
   * Why the installation of a version overwrote local content. The constant names are stored on
   * disk.
   */
  public enum OverwriteCause {
    CONFLICT("version %d of the file set changed the same path"),
    ROLLED_BACK("the file set was rolled back to version %d"),
    FIRST_VERSION("the file existed before this member first received the file set (version %d)"),
    EMPTIED("most files were missing, so the directory was refilled with version %d"),
    REPLACED("ssyncdctl files restore or ssyncdctl files write --from installed version %d"),
    LAST_KNOWN("ssyncdctl files restore --last-known installed version %d"),
    CHECK_FAILED("the local edits did not pass the check command together with version %d"),
    RELOAD_FAILED("the service could not reload version %d together with the local edits"),
    INTERRUPTED("ssyncd found the edit while resuming the interrupted installation of version %d"),
    EDITED_HERE(
        "another member published the change as version %d while this member had a conflicting edit"
            + " of the same path"),
    BEING_WRITTEN("a program was still writing the file when version %d replaced it");

    private final String format;

    OverwriteCause(String format) {
      this.format = format;
    }

    /**
     * Returns whether an installation with this cause keeps the local edits that do not conflict
     * with the new version. If false, the installation replaces all local edits.
     */
    public boolean keepsNonConflictingLocalEdits() {
      return this == CONFLICT || this == ROLLED_BACK;
    }
  }

  /** Returns the cause as a clause that can follow "because" in a message. */
  public String describeWhyOverwritten() {
    return cause.format.replace("%d", Long.toString(overwritingVersion));
  }
}
