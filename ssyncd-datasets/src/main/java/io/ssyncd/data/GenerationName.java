package io.ssyncd.data;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The name of a dataset generation (a replicated snapshot), written as epoch and number, such as
 * {@code 7-812}. The name does not depend on clocks or time zones.
 *
 * @param epoch identifies the leader that took the snapshot, by the Raft log index at which its
 *     leadership began; 0 for a local snapshot that only saves unreplicated data
 * @param number a sequence number, greater than that of every snapshot from which this one descends
 */
public record GenerationName(long epoch, long number) {
  private static final Pattern SNAPSHOT_NAME =
      Pattern.compile("ssyncd-(0|[1-9]\\d{0,17})-([1-9]\\d{0,17})");

  /**
   * Parses a file system snapshot name. Returns an empty result for the snapshots of other tools.
   */
  public static Optional<GenerationName> fromSnapshotName(String name) {
    Matcher matcher = SNAPSHOT_NAME.matcher(name);
    return matcher.matches()
        ? Optional.of(
            new GenerationName(Long.parseLong(matcher.group(1)), Long.parseLong(matcher.group(2))))
        : Optional.empty();
  }

  /** Returns the name of this generation's file system snapshots, such as {@code ssyncd-7-812}. */
  public String snapshotName() {
    return "ssyncd-" + this;
  }

  @Override
  public String toString() {
    return epoch + "-" + number;
  }
}
