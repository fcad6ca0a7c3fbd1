package io.ssyncd.directories.merge;

import io.ssyncd.directories.merge.Version.Origin;
import io.ssyncd.directories.merge.VersionVector.Dot;
import org.jspecify.annotations.Nullable;

/**
 * Turns one member's local changes into versions.
 *
 * <p>An index writes under two IDs. What it finds in the tree, and what changes there before it has
 * read the other members' indexes, gets its join ID. That ID is negative, and is lower for a
 * younger index. {@link MergeRules} prefers the higher ID, so a joining member adds only paths that
 * no earlier member knows. It therefore need not wait for a peer, or know whether it is the first.
 * The rank alone replaces no file; see {@link MergeRules#needsChoice}.
 *
 * @param writer the random positive ID of the index
 * @param joinId 0 if the index has none, because it was converted from an earlier format
 * @param joining whether the join still lasts for this path: during the first copy, and until the
 *     cluster's version has replaced a found entry. New entries, and changes to entries that only
 *     joining members have written, then get the join ID.
 */
public record Author(long writer, long joinId, boolean joining) {
  private static final int RANDOM_BITS = 20;

  /** Returns the join ID of an index that was created at the given time since the epoch. */
  public static long newJoinId(long createdMs, long random) {
    return -(Math.max(1, createdMs) << RANDOM_BITS | random >>> (Long.SIZE - RANDOM_BITS));
  }

  public static long timeOfJoinId(long joinId) {
    return -joinId >> RANDOM_BITS;
  }

  /**
   * Returns the version of a new or changed entry.
   *
   * @param found whether the entry was in the tree before the member joined
   * @param createdMs see {@link Version#createdMs}; it applies only to a new entry
   */
  public Version write(
      @Nullable Version previous, Content content, boolean found, long createdMs, long counter) {
    boolean asJoiner =
        previous == null ? joinId != 0 && (joining || found) : continuesJoin(previous);
    Origin origin = asJoiner || (previous == null && found) ? Origin.FOUND : Origin.WRITTEN;
    Dot dot = new Dot(asJoiner ? joinId : writer, counter);
    Version next = Version.after(previous, origin, content, dot);
    if (previous == null || previous.isTombstone()) {
      boolean earlySweep = createdMs != 0 && (previous == null || previous.allowsEarlySweep());
      return next.withExtension(next.history(), createdMs, earlySweep ? Version.MAX_HOPS : 0);
    }
    if (previous.content().hasSameData(content)) {
      return Version.after(previous, previous.origin(), content, dot)
          .withExtension(previous.edits(), previous.createdMs(), previous.hops());
    }
    return next.withExtension(next.history(), previous.createdMs(), previous.hops());
  }

  /** Returns the tombstone of a deleted or renamed entry. */
  public Version delete(Version previous, Origin origin, long nowMs, long counter) {
    Version next =
        Version.after(
            previous,
            origin,
            previous.content(),
            new Dot(continuesJoin(previous) ? joinId : writer, counter));
    boolean earlySweep = previous.allowsEarlySweep() && previous.isShortLivedAt(nowMs);
    return next.withExtension(next.history(), 0, earlySweep ? Version.MAX_HOPS : 0);
  }

  private boolean continuesJoin(Version previous) {
    return joinId != 0 && joining && previous.isFromJoin();
  }
}
