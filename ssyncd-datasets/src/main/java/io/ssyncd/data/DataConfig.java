package io.ssyncd.data;

import java.time.Duration;
import java.util.List;

/**
 * The section {@code data} of a member.
 *
 * @param port where it answers other members, at the address of its log
 * @param every how often the leader looks whether a set has changed, and takes a generation if so
 * @param keep which generations stay
 * @param away for how long the base of a member that does not answer is kept
 * @param minFreePercent below so much free space old generations go, and no new ones come
 * @param bytesPerSecond what this member pulls at most, of all sets together; 0 for no limit
 * @param streams how many parts it pulls at once, of all sets together
 */
public record DataConfig(
    int port,
    Duration every,
    Retention keep,
    Duration away,
    int minFreePercent,
    long bytesPerSecond,
    int streams,
    List<Dataset> sets) {
  /** The bound of {@link #streams}. */
  public static final int MOST_STREAMS = 8;

  public DataConfig {
    sets = List.copyOf(sets);
  }
}
