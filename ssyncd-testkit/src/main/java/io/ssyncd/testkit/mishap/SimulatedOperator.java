package io.ssyncd.testkit.mishap;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Simulates the operator after a fault was undone: follows the advice in the warnings of {@code
 * status} until every member is healthy. It does not follow advice that discards data, such as
 * emptying a data directory, because an ordinary fault must not require that.
 */
final class SimulatedOperator {
  /**
   * How long all members must stay healthy to count as recovered. One healthy status is not enough,
   * because a status can be stale right after a fault was undone.
   */
  private static final Duration MIN_HEALTHY_DURATION = Duration.ofSeconds(1);

  /**
   * How long a status warning must persist before the simulated operator applies, or repeats, the
   * fix that the warning recommends.
   */
  private static final Duration REMEDY_DELAY = Duration.ofSeconds(3);

  /** If recovery takes longer than this, the report includes the full text of the last warnings. */
  private static final Duration SLOW_RECOVERY_THRESHOLD = Duration.ofSeconds(10);

  private interface Remedy {
    void apply(SimulatedBalancerHost balancer) throws IOException, InterruptedException;
  }

  /** Stands for a {@code not-ready} warning that only a successful handover clears. */
  private static final String NEEDS_DRILL = "failed handover";

  /** Maps a warning code to the remedy that is applied on the member that reports the warning. */
  private static final Map<String, Remedy> ADVICE =
      Map.of(
          "pound-deaf",
          balancer -> balancer.pound().killWorker(),
          "pound-unreachable",
          SimulatedBalancerHost::startPound,
          "configuration-newer-than-process",
          balancer -> balancer.pound().restart(),
          "restart-pending",
          balancer -> balancer.pound().restart(),
          "halted",
          balancer -> balancer.daemon().restart(),
          "data-directory-gone",
          balancer -> balancer.daemon().restart(),
          NEEDS_DRILL,
          balancer -> {
            // A failed drill leaves the warning in place, so it is repeated.
            Optional<String> unused = balancer.daemon().tryRunDrill();
          });

  private final MishapTestbed testbed;
  private final Map<String, Long> warnedSince = new HashMap<>();
  private final List<String> actions = new ArrayList<>();

  /**
   * The warning texts by code, from the last poll in which a member was unhealthy. They are kept
   * for the report of a slow recovery.
   */
  private final Map<String, String> lastWarnings = new TreeMap<>();

  private @Nullable Long healthySince;

  SimulatedOperator(MishapTestbed testbed) {
    this.testbed = testbed;
  }

  /**
   * Waits until every member is healthy and clients are served. Returns the elapsed time, or empty
   * on timeout.
   */
  Optional<Duration> applyRemediesUntilClusterRecovers(Duration limit)
      throws IOException, InterruptedException {
    long start = System.nanoTime();
    boolean recovered =
        ConditionPoller.until(
            limit.plus(MIN_HEALTHY_DURATION), this::applyRemediesAndCheckRecovered);
    return Optional.ofNullable(recovered ? healthySince : null)
        .map(since -> Duration.ofNanos(since - start));
  }

  /**
   * Waits until every member is healthy and clients are served, and records the outcome in the test
   * round. Returns the elapsed time, or empty on timeout.
   */
  Optional<Duration> applyRemediesUntilClusterRecovers(
      Duration limit, FaultInjectionRoundReport round) throws IOException, InterruptedException {
    Optional<Duration> time = applyRemediesUntilClusterRecovers(limit);
    if (!actions.isEmpty()) {
      round.addNote("followed the advice for " + String.join(", ", actions));
    }
    if (time.isPresent()) {
      round.addNote(
          "healthy after "
              + ConditionPoller.formatSeconds(time.get())
              + (time.get().compareTo(SLOW_RECOVERY_THRESHOLD) > 0
                  ? ", last warnings " + lastWarnings
                  : ""));
    } else {
      round.recordStatuses("at the end", testbed.fetchAllStatuses());
      round.failAndRequestNewCluster(
          "The cluster did not recover within %s. Warnings: %s. Clients: %s."
              .formatted(
                  ConditionPoller.formatSeconds(limit),
                  lastWarnings.keySet(),
                  testbed.traffic().probeClientsAndReturnFirstError().orElse("served")));
    }
    return time;
  }

  private boolean applyRemediesAndCheckRecovered() throws IOException, InterruptedException {
    List<StatusCommandResult> statuses = testbed.fetchAllStatuses();
    if (!statuses.stream().allMatch(StatusCommandResult::reportsHealthy)) {
      healthySince = null;
      lastWarnings.clear();
      statuses.forEach(status -> lastWarnings.putAll(status.warnings()));
      for (StatusCommandResult status : statuses) {
        applyRemediesForWarnings(status);
      }
      return false;
    }
    warnedSince.clear();
    if (healthySince == null) {
      healthySince = System.nanoTime();
    }
    if (ConditionPoller.elapsedSince(healthySince).compareTo(MIN_HEALTHY_DURATION) < 0) {
      return false;
    }
    if (testbed.traffic().probeClientsAndReturnFirstError().isPresent()) {
      healthySince = null;
      return false;
    }
    return true;
  }

  private void applyRemediesForWarnings(StatusCommandResult status)
      throws IOException, InterruptedException {
    SimulatedBalancerHost balancer = status.balancer();
    if (balancer.daemon().process().isEmpty()) {
      actions.add("not running on " + balancer);
      balancer.daemon().start();
    }
    Set<String> codes = new HashSet<>(status.warnings().keySet());
    if (status.isActiveLeaderHoldingVip()
        && status.json().path("warnings").toString().contains("(handover)")) {
      codes.add(NEEDS_DRILL);
    }
    for (Map.Entry<String, Remedy> advice : ADVICE.entrySet()) {
      String warning = advice.getKey() + " on " + balancer;
      if (!codes.contains(advice.getKey())) {
        warnedSince.remove(warning);
      } else if (ConditionPoller.elapsedSince(
                  warnedSince.computeIfAbsent(warning, key -> System.nanoTime()))
              .compareTo(REMEDY_DELAY)
          > 0) {
        actions.add(warning);
        advice.getValue().apply(balancer);
        warnedSince.remove(warning);
        return;
      }
    }
  }
}
