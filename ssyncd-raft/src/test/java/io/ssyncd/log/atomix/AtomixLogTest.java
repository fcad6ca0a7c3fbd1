package io.ssyncd.log.atomix;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.ReplicatedLogContract;
import io.ssyncd.log.atomix.base.AtomixTuning;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Runs the replicated log contract tests against the Atomix implementation. */
@Execution(ExecutionMode.CONCURRENT)
@Tag("raft")
public class AtomixLogTest extends ReplicatedLogContract {
  public static final AtomixTuning SMALL =
      new AtomixTuning(
          AtomixTuning.MIN_SEGMENT_BYTES,
          4L * AtomixTuning.MIN_SEGMENT_BYTES,
          Duration.ofSeconds(5),
          AtomixTuning.defaults().sessionTimeout(),
          Duration.ofSeconds(20),
          Duration.ofMillis(100),
          3L * AtomixTuning.MIN_SEGMENT_BYTES);

  /** Has small segments too, but takes snapshots only on request. */
  public static final AtomixTuning SMALL_WITHOUT_AUTOMATIC_SNAPSHOTS =
      new AtomixTuning(
          SMALL.segmentBytes(),
          Long.MAX_VALUE,
          SMALL.proposalTimeout(),
          SMALL.sessionTimeout(),
          SMALL.startTimeout(),
          SMALL.probeInterval(),
          SMALL.minFreeBytes());

  @Override
  protected ReplicatedLog create(LogConfig config) {
    return new AtomixLog(config, SMALL);
  }

  @Override
  protected void kill(ReplicatedLog log) {
    ((AtomixLog) log).abort();
  }
}
