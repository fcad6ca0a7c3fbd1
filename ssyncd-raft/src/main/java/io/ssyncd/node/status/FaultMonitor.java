package io.ssyncd.node.status;

import io.ssyncd.node.Warning;
import io.ssyncd.node.members.FaultReport;
import io.ssyncd.node.runtime.NodeLoop;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

/**
 * Samples this member's warnings and keeps its {@link FaultReport} current. It has its own thread,
 * because some warnings come from plug-ins or read the disk, and a stalled node thread would move
 * the VIP.
 */
public final class FaultMonitor {
  /**
   * A fault is reported once it has been seen in this many consecutive samples. Each election and
   * handover raises warnings that would be over before the other members showed them.
   */
  static final int MIN_SAMPLES = 4;

  /** A member without faults samples this many times less often, to save CPU. */
  private static final int IDLE_FACTOR = 4;

  private final Supplier<List<Warning>> ownWarnings;
  private final Runnable onChange;
  private Map<List<String>, Integer> samplesByFault = Map.of();
  private volatile FaultReport report = FaultReport.NONE;

  /**
   * @param ownWarnings supplies this member's warnings, without those that others reported
   * @param onChange called on the sampling thread when the report has changed
   */
  public FaultMonitor(Supplier<List<Warning>> ownWarnings, Runnable onChange) {
    this.ownWarnings = ownWarnings;
    this.onChange = onChange;
  }

  /**
   * @param interval the time between two samples while this member has a fault
   */
  public void start(NodeLoop loop, Duration interval) {
    scheduleNext(loop, interval, loop.loggingFailures(this::sample));
  }

  private void scheduleNext(NodeLoop loop, Duration interval, Runnable sample) {
    NodeLoop.Timer unused =
        loop.schedule(
            samplesByFault.isEmpty() ? interval.multipliedBy(IDLE_FACTOR) : interval,
            () -> {
              sample.run();
              scheduleNext(loop, interval, sample);
            });
  }

  /** Returns the latest report. Thread-safe. */
  public FaultReport report() {
    return report;
  }

  void sample() {
    List<FaultReport.Fault> faults = FaultReport.faultsAmong(ownWarnings.get());
    Map<List<String>, Integer> samples = new HashMap<>();
    for (FaultReport.Fault fault : faults) {
      int before = samplesByFault.getOrDefault(fault.identity(), 0);
      samples.put(fault.identity(), Math.min(MIN_SAMPLES, before + 1));
    }
    samplesByFault = samples;
    FaultReport next =
        FaultReport.of(
            faults.stream()
                .filter(fault -> samples.getOrDefault(fault.identity(), 0) == MIN_SAMPLES)
                .toList());
    if (!next.equals(report)) {
      report = next;
      onChange.run();
    }
  }
}
