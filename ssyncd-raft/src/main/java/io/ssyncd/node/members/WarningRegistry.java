package io.ssyncd.node.members;

import io.ssyncd.log.collect.Lists;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.Warning;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.node.warning.WarningSubjectNames;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Collects, delays and logs this member's warnings.
 *
 * <p>A warning is raised while its source returns it, and is cleared when the source no longer
 * does. This member's status shows it at once. The other members learn of a fault only after {@link
 * #MIN_SAMPLES} samples, through the {@link FaultReport}. The same samples feed the {@link
 * WarningLog}, so a source does not log its warnings. Sampling has its own thread, because some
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

  /** The polled checks run once in this many sampling intervals. */
  private static final int POLL_FACTOR = 8;

  /** The reason in a stopping member's readiness. */
  public static final String SHUTTING_DOWN = "the member is shutting down";

  private static final Logger log = LoggerFactory.getLogger(WarningRegistry.class);

  /** The status lists warnings by section, and within a section in the order of their sources. */
  public enum Section {
    FEEDS,
    VIP,
    LEADERSHIP,
    PROBES,
    FEED_LIMIT,
    CLUSTER,
    STANDBY,
    HOST,
    COMMANDS,
    DAEMON
  }

  private final String self;
  private final Map<Section, List<Supplier<List<Warning>>>> sources = new EnumMap<>(Section.class);
  private final List<Runnable> polls = new ArrayList<>();

  private final Map<String, MemberReadiness> loggedReadiness = new HashMap<>();
  private Map<List<String>, Integer> samplesByFault = Map.of();
  private volatile FaultReport report = FaultReport.NONE;
  private volatile boolean stopping;

  public WarningRegistry(String self) {
    this.self = self;
  }

  /** Adds a thread-safe source. Add all sources before the member starts. */
  public void addAll(Section section, Supplier<List<Warning>> source) {
    sources.computeIfAbsent(section, unused -> new ArrayList<>()).add(source);
  }

  /** Like {@link #addAll}, for a source that returns one warning or null. */
  public void add(Section section, Supplier<@Nullable Warning> source) {
    addAll(section, () -> Optional.ofNullable(source.get()).map(List::of).orElse(List.of()));
  }

  /**
   * Adds a check that may block. A finding is raised once two consecutive polls have returned it.
   *
   * @param describe returns the finding's warning, or null to clear it before the next poll
   */
  public <T> void addPolled(
      Section section, Supplier<List<T>> check, Function<T, @Nullable Warning> describe) {
    AtomicReference<List<T>> previous = new AtomicReference<>(List.of());
    AtomicReference<List<T>> confirmed = new AtomicReference<>(List.of());
    polls.add(
        () -> {
          List<T> found = check.get();
          confirmed.set(Lists.filter(found, previous.getAndSet(found)::contains));
        });
    addAll(section, () -> Lists.map(Objects.requireNonNull(confirmed.get()), describe));
  }

  /**
   * Adds a source whose findings count only after a delay. The source reports how long each has
   * lasted, so the delay does not depend on the sampling rate.
   *
   * @param describe takes the overdue findings, which may be none, and returns a warning or null
   */
  public <T> void addDelayed(
      Section section,
      Duration delay,
      Supplier<Map<T, Duration>> findings,
      Function<List<T>, @Nullable Warning> describe) {
    add(
        section,
        () ->
            describe.apply(
                Lists.map(
                    findings.get().entrySet(),
                    each -> each.getValue().compareTo(delay) >= 0 ? each.getKey() : null)));
  }

  void poll() {
    polls.forEach(Runnable::run);
  }

  /** Returns the given warnings, followed by those of all sources. Thread-safe. */
  public List<Warning> collect(List<Warning> first) {
    List<Warning> all = new ArrayList<>(first);
    sources.values().forEach(section -> section.forEach(source -> all.addAll(source.get())));
    return Lists.map(all, each -> WarningSubjectNames.withDefaultMemberAndSubject(each, self));
  }

  /**
   * @param ownWarnings supplies this member's warnings, without those that others reported
   * @param onChange called on the sampling thread when the fault report has changed
   */
  public void startSampling(
      MemberContext context, Supplier<List<Warning>> ownWarnings, Runnable onChange) {
    NodeLoop loop = context.threads().faults();
    Duration interval = context.tuning().memberStatusInterval();
    NodeConfig config = context.config();
    WarningLog warningLog =
        new WarningLog(
            self, config.log().audience(), config.warnings(), context.runtime().nanoTime());
    Runnable sample =
        () -> {
          List<Warning> warnings = ownWarnings.get();
          sample(warnings, onChange);
          if (!stopping) {
            warningLog.update(warnings, context.runtime().nanoTime());
          }
        };
    scheduleNext(loop, interval, loop.loggingFailures(sample));
    loop.scheduleRepeating(interval.multipliedBy(POLL_FACTOR), this::poll);
  }

  /** Ends the logging of warnings, because a shutdown raises and clears many. Thread-safe. */
  public void onShutdown() {
    stopping = true;
  }

  private void scheduleNext(NodeLoop loop, Duration interval, Runnable sample) {
    NodeLoop.Timer unused =
        loop.schedule(
            samplesByFault.isEmpty()
                ? loop.alignedDelay(interval.multipliedBy(IDLE_FACTOR))
                : interval,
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
    if (ownWarnings.isEmpty() && samplesByFault.isEmpty()) {
      return;
    }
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

  /**
   * Logs the changes in the members' readiness, but not the progress of a backlog. Call on the node
   * thread.
   */
  public void logReadinessChanges(Map<String, MemberReadiness> members) {
    // A member that is missing from the map is unreachable. Log that at info level only, because
    // the loss of the leader already has its own warning.
    Lists.filter(loggedReadiness.keySet(), member -> !members.containsKey(member))
        .forEach(member -> log.info("This member has lost contact with {}.", member));
    loggedReadiness.keySet().retainAll(members.keySet());
    members.forEach(this::logReadinessChanges);
  }

  private void logReadinessChanges(String member, MemberReadiness currentReadiness) {
    MemberReadiness before = loggedReadiness.put(member, currentReadiness);
    if (currentReadiness.equals(before)) {
      return;
    }
    currentReadiness
        .resourcesWithProblems()
        .forEach(
            (subject, its) -> {
              if (before != null && isSameProblem(before.readinessFor(subject), its)) {
                return;
              }
              // A backlog, a shutdown and maintenance are routine, and every election causes brief
              // cluster-wide problems. Lasting ones have their own warnings.
              if (its.state() == Readiness.State.CATCHING_UP
                  || its.reason().equals(SHUTTING_DOWN)
                  || subject.equals(MemberReadiness.MAINTENANCE)
                  || subject.equals(MemberReadiness.CLUSTER)) {
                log.info("{}", describeProblem(member, subject, its));
              } else {
                log.warn("not-ready: {}", describeProblem(member, subject, its));
              }
            });
    if (currentReadiness.resourcesWithProblems().isEmpty()
        && (before == null || !before.resourcesWithProblems().isEmpty())) {
      log.info("{} is ready.", member);
    }
  }

  private static boolean isSameProblem(Readiness before, Readiness now) {
    return before.isProblem() && before.impact() == now.impact();
  }

  /** Describes one problem of a member for the log and for {@code status}. */
  static String describeProblem(String member, String resource, Readiness readiness) {
    String state = readiness.state() == Readiness.State.CATCHING_UP ? "catching up" : "not ready";
    String where = resource.equals(MemberReadiness.DAEMON) ? "" : " (" + resource + ")";
    return member + " is " + state + where + ": " + readiness.describe() + ".";
  }
}
