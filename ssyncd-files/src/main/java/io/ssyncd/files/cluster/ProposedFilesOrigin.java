package io.ssyncd.files.cluster;

/** Identifies where the files of a version that this member proposes come from. */
enum ProposedFilesOrigin {
  /** The files are already in this member's live directory. */
  LIVE_DIRECTORY,

  /**
   * The files come from a directory that the operator named with {@code ssyncdctl files write
   * --from}, or from an older version that is being restored.
   */
  IMPORTED
}
