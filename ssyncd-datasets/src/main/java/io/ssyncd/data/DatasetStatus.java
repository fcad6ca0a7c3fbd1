package io.ssyncd.data;

import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * How a set stands: by the log, so the same on all members, but for the last four.
 *
 * @param live the member that the log has it live on; null before {@link Datasets#start}
 * @param serving whether that member is in reach, and says that it is live there
 * @param failing members in reach whose last step failed: what the log has of them may be old
 * @param origin how it went live there, such as {@code live from 7-812, 40 s old}; or empty
 * @param generations oldest first
 * @param copies of all other balancers, by name
 * @param aside what this host has set aside, for {@link Datasets#drop}
 * @param freeBytes of this host's pool; -1 if that is not known
 * @param pulledBytes by this daemon
 * @param failures of this daemon's steps
 */
public record DatasetStatus(
    String name,
    @Nullable String live,
    boolean serving,
    List<String> failing,
    String origin,
    List<Generation> generations,
    List<Copy> copies,
    List<String> aside,
    long freeBytes,
    long pulledBytes,
    long failures) {

  /**
   * A member's copy.
   *
   * @param holds its newest whole generation; null if it has none
   * @param age how long ago the live set was last known to be the same: what a failover to it would
   *     lose at most. Null if it has none
   * @param bytesBehind about how much was written since, up to the newest generation
   */
  public record Copy(
      String member,
      boolean reachable,
      State state,
      @Nullable GenerationName holds,
      @Nullable Duration age,
      long bytesBehind) {}

  /** How a copy stands to the newest generation. */
  public enum State {
    /** It has it. */
    SAME,
    /** It has an earlier one. */
    BEHIND,
    /** It has one that the live set does not descend from, and will set that aside. */
    DIVERGED,
    /** It has none. */
    NONE
  }
}
