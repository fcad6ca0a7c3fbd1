package io.ssyncd.node.status;

import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.Warning;
import io.ssyncd.node.members.FaultReport;
import io.ssyncd.node.readiness.ReadinessChangeLogger;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.node.warning.WarningSubjectNames;
import io.ssyncd.node.warning.WarningType;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Collects, delays and logs this member's warnings.
 *
 * <p>A warning is raised while its source returns it, and is cleared when the source no longer
 * does. This member's status shows it at once. The other members learn of a fault only after {@link
 * #MIN_SAMPLES} samples, through the {@link FaultReport}. Sampling has its own thread, because some
 * warnings come from plug-ins or read the disk, and a stalled node thread would move the VIP.
 */
public final class WarningRegistry {
  /**
   * A fault is reported once it has been seen in this many consecutive samples. Each election and
   * handover raises warnings that would be over before the other members showed them.
   */
  static final int MIN_SAMPLES = 4;

  /** A member without faults samples this many times less often, to save CPU. */
  private static final int IDLE_FACTOR = 4;

  private static final Logger log = LoggerFactory.getLogger(WarningRegistry.class);

  private final String self;
  private final List<Supplier<List<Warning>>> sources = new CopyOnWriteArrayList<>();
  private final Map<WarningType, String> logged = new HashMap<>();
  private final ReadinessChangeLogger readinessLog = new ReadinessChangeLogger();
  private Map<List<String>, Integer> samplesByFault = Map.of();
  private volatile FaultReport report = FaultReport.NONE;

  public WarningRegistry(String self) {
    this.self = self;
  }

  /** Adds a thread-safe source. The status lists warnings in the order of their sources. */
  public void addAll(Supplier<List<Warning>> source) {
    sources.add(source);
  }

  /** Like {@link #addAll}, for a source that returns one warning or null. */
  public void add(Supplier<@Nullable Warning> source) {
    addAll(() -> Stream.ofNullable(source.get()).toList());
  }

  /** Returns the given warnings, followed by those of all sources. Thread-safe. */
  List<Warning> collect(List<Warning> first) {
    return Stream.concat(first.stream(), sources.stream().flatMap(source -> source.get().stream()))
        .map(each -> WarningSubjectNames.withDefaultMemberAndSubject(each, self))
        .toList();
  }

  /**
   * Logs a problem once per change of its text. Call on the node thread.
   *
   * @param problem empty if there is none
   * @param resolution the message for the end of the problem
   */
  public void logChange(WarningType type, String problem, String resolution) {
    if (!problem.equals(logged.getOrDefault(type, ""))) {
      logged.put(type, problem);
      if (problem.isEmpty()) {
        log.info("{}", resolution);
      } else {
        log.warn("{}", problem);
      }
    }
  }

  /** Logs the changes in the members' readiness. Call on the node thread. */
  public void logReadinessChanges(Map<String, MemberReadiness> byMember) {
    readinessLog.logChanges(byMember);
  }

  /**
   * @param interval the time between two samples while this member has a fault
   * @param ownWarnings supplies this member's warnings, without those that others reported
   * @param onChange called on the sampling thread when the fault report has changed
   */
  public void startSampling(
      NodeLoop loop, Duration interval, Supplier<List<Warning>> ownWarnings, Runnable onChange) {
    scheduleNext(loop, interval, loop.loggingFailures(() -> sample(ownWarnings.get(), onChange)));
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
  public FaultReport faultReport() {
    return report;
  }

  void sample(List<Warning> ownWarnings, Runnable onChange) {
    List<FaultReport.Fault> faults = FaultReport.faultsAmong(ownWarnings);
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
