package io.ssyncd.log.atomix.base;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.atomic.LongAdder;

/** Counts rejections, retries and other events of the Raft log for metrics. */
public final class RaftLogEventCounters {
  /** Proposals rejected because the queue was full. */
  public final LongAdder rejected = new LongAdder();

  /** Proposals rejected because they exceeded the maximum entry size. */
  public final LongAdder tooLarge = new LongAdder();

  /** Proposals and read barriers that timed out. */
  public final LongAdder timedOut = new LongAdder();

  /** Commands that were sent to the leader again. */
  public final LongAdder retried = new LongAdder();

  public final LongAdder clientSessionsOpened = new LongAdder();

  /** The number of times that the log segments were synced to disk. */
  public final LongAdder syncs = new LongAdder();

  /** The number of times that a leader truncated this member's log. */
  public final LongAdder truncations = new LongAdder();

  /** Periodic Raft tasks that threw an unexpected exception. */
  public final LongAdder failedTicks = new LongAdder();

  /** Snapshots and log segments that this member found damaged, and replaced from its state. */
  public final LongAdder damagedFiles = new LongAdder();

  public final LongAdder snapshotsSent = new LongAdder();

  /** Snapshot transfers from this member that ended early. */
  public final LongAdder snapshotsAborted = new LongAdder();

  /** Returns the current counter values by metric name. */
  public Map<String, Long> snapshot() {
    Map<String, Long> counts = new LinkedHashMap<>();
    counts.put("rejected", rejected.sum());
    counts.put("too_large", tooLarge.sum());
    counts.put("timed_out", timedOut.sum());
    counts.put("retried", retried.sum());
    counts.put("sessions", clientSessionsOpened.sum());
    counts.put("syncs", syncs.sum());
    counts.put("cuts", truncations.sum());
    counts.put("failed_ticks", failedTicks.sum());
    counts.put("damaged_files", damagedFiles.sum());
    counts.put("snapshots_sent", snapshotsSent.sum());
    counts.put("snapshots_aborted", snapshotsAborted.sum());
    return counts;
  }
}
