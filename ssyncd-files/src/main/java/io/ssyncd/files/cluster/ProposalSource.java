package io.ssyncd.files.cluster;

/** Identifies where the files of a version that this member proposes come from. */
enum ProposalSource {
  /** The files are already in this member's live directory. */
  LIVE_DIRECTORY,

  /** The files come from another directory ({@code --from}) or from an older version. */
  IMPORTED
}
