package io.ssyncd.sink.pair;

import io.ssyncd.session.RecentEntry;
import java.io.IOException;

/**
 * Converts the timestamps of xt_recent entries to jiffies (kernel ticks) for a legacy backup (C++
 * ssyncd), which writes them to its kernel unchanged.
 */
@FunctionalInterface
public interface Stamps {
  /**
   * Returns the entry's most recent timestamps in this host's jiffies, oldest first. The receiving
   * standby has a different jiffies counter, but the values are not adjusted for it. The C++ ssyncd
   * does not adjust them either.
   *
   * @throws IOException if this host's jiffies counter cannot be read
   */
  long[] of(RecentEntry entry) throws IOException, InterruptedException;
}
