package io.ssyncd.node.policy;

import java.util.Map;
import java.util.TreeMap;

/**
 * Measures the longest interruption that overlapping rounds of probes saw. It has no clock, and its
 * times are in milliseconds. Not thread-safe.
 */
public final class InterruptionMeter {
  private enum Round {
    PENDING,
    SERVED,
    UNSERVED
  }

  private final TreeMap<Long, Round> rounds = new TreeMap<>();

  public void onSent(long sentAt) {
    rounds.put(sentAt, Round.PENDING);
  }

  public void onResult(long sentAt, boolean served) {
    rounds.put(sentAt, served ? Round.SERVED : Round.UNSERVED);
  }

  public void onNotRun(long sentAt) {
    rounds.remove(sentAt);
  }

  /**
   * Returns the longest time from an unserved round to the next served one. A pending round that a
   * later one has overtaken was lost, and counts as unserved.
   */
  public long longest(long now) {
    long longest = 0;
    Long since = null;
    boolean failing = false;
    for (Map.Entry<Long, Round> round : rounds.entrySet()) {
      if (round.getValue() == Round.SERVED) {
        longest = Math.max(longest, since == null ? 0 : round.getKey() - since);
        since = null;
        failing = false;
      } else {
        since = since == null ? round.getKey() : since;
        failing |= round.getValue() == Round.UNSERVED;
      }
    }
    return failing && since != null ? Math.max(longest, now - since) : longest;
  }
}
