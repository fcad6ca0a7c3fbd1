package io.ssyncd.haproxy.table;

/**
 * Measures how fast new keys replace the entries of one table. Not thread-safe.
 *
 * <p>A use alone is replicated once it is later than its record by a share of the table's {@code
 * expire}. A full table evicts its least recently used entries much sooner than that, and the other
 * balancers would evict an active client whose uses they have not received. While new keys arrive
 * fast enough to replace the whole table before it expires, the time in which they replace 1% of it
 * therefore takes the place of that share.
 */
public final class Turnover {
  private static final int STEPS_PER_TABLE = 100;
  private static final long NEVER = Long.MAX_VALUE;

  private final long expireMs;
  private int keysInStep;
  private long stepStartMs;
  private long lastStepMs = NEVER;

  /**
   * @param expireMs the table's {@code expire}, or 0
   */
  Turnover(long expireMs) {
    this.expireMs = expireMs == 0 ? NEVER : expireMs;
  }

  public void onNewKey(int sizeLimit, long nowMs) {
    if (keysInStep++ == 0) {
      stepStartMs = nowMs;
    } else if (keysInStep > sizeLimit / STEPS_PER_TABLE) {
      lastStepMs = nowMs - stepStartMs;
      stepStartMs = nowMs;
      keysInStep = 1;
    }
  }

  /**
   * Returns by how much a use may follow its record without being replicated, or {@link
   * Long#MAX_VALUE} if the entries expire before the table could evict them.
   */
  public long maxUnreplicatedMs(long nowMs) {
    long stepMs = Math.max(lastStepMs, nowMs - stepStartMs);
    return stepMs < expireMs / STEPS_PER_TABLE
        ? Math.max(stepMs, LocalEntry.CLOCK_JITTER_MS)
        : NEVER;
  }
}
