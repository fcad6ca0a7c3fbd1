package io.ssyncd.directories.merge;

import io.ssyncd.directories.KeptFile.Reason;
import io.ssyncd.directories.merge.Version.Origin;
import io.ssyncd.directories.merge.VersionVector.Dot;

/** The product's rules, as the simulation calls them. A subclass plants a fault. */
class SimulatedRules {
  Version merge(Version local, Version remote) {
    return MergeRules.merge(local, remote, /* upgraded= */ true);
  }

  Reason reasonToKeep(Version local, Version next) {
    return MergeRules.reasonToKeep(local, next);
  }

  Version keepDirectory(Version directory, Version overruled, Dot dot) {
    return MergeRules.keepDirectory(directory, overruled, dot);
  }

  /** Returns the origin of the entries that a new index finds in its first scan. */
  Origin originInFirstScan() {
    return Origin.FOUND;
  }

  /** Returns whether a member reads a peer's feed to the end before it keeps a directory. */
  boolean awaitsDeletionsOfChildren() {
    return true;
  }
}
