package io.ssyncd.log.atomix.base;

import io.ssyncd.log.concurrent.NamedCounters;
import java.util.concurrent.atomic.LongAdder;

/** Counts rejections, retries and other events of the Raft log for metrics. */
public final class RaftLogEventCounters extends NamedCounters {
  /** Proposals rejected because the queue was full. */
  public final LongAdder rejected = counter("rejected");

  /** Proposals rejected because they exceeded the maximum entry size. */
  public final LongAdder tooLarge = counter("too_large");

  /** Proposals and read barriers that timed out. */
  public final LongAdder timedOut = counter("timed_out");

  /** Commands that were sent to the leader again. */
  public final LongAdder retried = counter("retried");

  public final LongAdder clientSessionsOpened = counter("sessions");

  /** The number of times that the log segments were synced to disk. */
  public final LongAdder syncs = counter("syncs");

  /** The number of times that a leader truncated this member's log. */
  public final LongAdder truncations = counter("cuts");

  /** Periodic Raft tasks that threw an unexpected exception. */
  public final LongAdder failedTicks = counter("failed_ticks");

  /** Snapshots and log segments that this member found damaged, and replaced from its state. */
  public final LongAdder damagedFiles = counter("damaged_files");

  public final LongAdder snapshotsSent = counter("snapshots_sent");

  /** Snapshot transfers from this member that ended early. */
  public final LongAdder snapshotsAborted = counter("snapshots_aborted");
}
