package io.ssyncd.directories.merge;

import io.ssyncd.directories.KeptFile.Reason;
import io.ssyncd.directories.merge.VersionVector.Dot;

/** The product's rules, as the simulation calls them. A subclass plants a fault. */
class SimulatedRules {
  Version write(
      Author author,
      Version previous,
      Content content,
      boolean found,
      long createdMs,
      long counter) {
    return author.write(previous, content, found, createdMs, counter);
  }

  Version merge(Version local, Version remote) {
    return MergeRules.merge(local, remote);
  }

  Reason reasonToKeep(Version local, Version next) {
    return MergeRules.reasonToKeep(local, next);
  }

  RestoreRules.Evidence judge(Version indexed, Content found, boolean heldBefore) {
    return RestoreRules.judge(indexed, found, heldBefore);
  }

  boolean needsChoice(Version local, Version next) {
    return MergeRules.needsChoice(local, next);
  }

  Version keepDirectory(Version directory, Version overruled, Dot dot) {
    return MergeRules.keepDirectory(directory, overruled, dot);
  }

  /** Returns the sequence number up to which a member sweeps, given what all peers have. */
  long sweepLimit(long installed) {
    return installed;
  }

  /** Returns whether a member reads a peer's feed to the end before it keeps a directory. */
  boolean awaitsDeletionsOfChildren() {
    return true;
  }
}
