package io.ssyncd.testkit.mishap;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Acts as the operator after a mishap was undone: follows the advice that {@code status} prints
 * until every member exits 0. It does not follow advice that discards data, such as emptying a data
 * directory, because an ordinary mishap must not require that.
 */
final class Recovery {
  /**
   * Right after an undo, exit code 0 can predate the undo. It counts only if it lasts this long.
   */
  private static final Duration STABLE = Duration.ofSeconds(1);

  /** The time that a warning must last before its advice is followed, or followed again. */
  private static final Duration REACTION = Duration.ofSeconds(3);

  /** A longer recovery is reported with the last warnings in full. */
  private static final Duration SLOW = Duration.ofSeconds(10);

  private interface Remedy {
    void apply(Balancer balancer) throws IOException, InterruptedException;
  }

  /** The advice by warning code, for the member that prints the warning about itself. */
  private static final Map<String, Remedy> ADVICE =
      Map.of(
          "pound-deaf", balancer -> balancer.pound().killWorker(),
          "pound-unreachable", Balancer::startPound,
          "configuration-newer-than-process", balancer -> balancer.pound().restart(),
          "restart-pending", balancer -> balancer.pound().restart(),
          "halted", balancer -> balancer.daemon().restart(),
          "data-directory-gone", balancer -> balancer.daemon().restart());

  private final Testbed testbed;
  private final Map<String, Long> warnedSince = new HashMap<>();
  private final List<String> actions = new ArrayList<>();

  /**
   * The warnings of the last poll in which a member did not exit 0, with one text for each code.
   */
  private final Map<String, String> lastWarnings = new TreeMap<>();

  private @Nullable Long healthySince;

  Recovery(Testbed testbed) {
    this.testbed = testbed;
  }

  /**
   * Returns the time until every member exited 0 and clients were served; empty after the limit.
   */
  Optional<Duration> await(Duration limit) throws IOException, InterruptedException {
    long start = System.nanoTime();
    boolean recovered = Wait.until(limit.plus(STABLE), this::poll);
    return Optional.ofNullable(recovered ? healthySince : null)
        .map(since -> Duration.ofNanos(since - start));
  }

  /** Like {@link #await(Duration)}, and records the outcome in the round. */
  Optional<Duration> await(Duration limit, Round round) throws IOException, InterruptedException {
    Optional<Duration> time = await(limit);
    if (!actions.isEmpty()) {
      round.note("followed the advice for " + String.join(", ", actions));
    }
    if (time.isPresent()) {
      round.note(
          "healthy after "
              + Wait.seconds(time.get())
              + (time.get().compareTo(SLOW) > 0 ? ", last warnings " + lastWarnings : ""));
    } else {
      round.keep("at the end", testbed.statuses());
      round.abandon(
          "The cluster did not recover within %s. Warnings: %s. Clients: %s."
              .formatted(
                  Wait.seconds(limit),
                  lastWarnings.keySet(),
                  testbed.traffic().requestAll().orElse("served")));
    }
    return time;
  }

  private boolean poll() throws IOException, InterruptedException {
    List<Status> statuses = testbed.statuses();
    if (!statuses.stream().allMatch(Status::healthy)) {
      healthySince = null;
      lastWarnings.clear();
      statuses.forEach(status -> lastWarnings.putAll(status.warnings()));
      for (Status status : statuses) {
        followAdvice(status);
      }
      return false;
    }
    warnedSince.clear();
    if (healthySince == null) {
      healthySince = System.nanoTime();
    }
    if (Wait.since(healthySince).compareTo(STABLE) < 0) {
      return false;
    }
    if (testbed.traffic().requestAll().isPresent()) {
      healthySince = null;
      return false;
    }
    return true;
  }

  private void followAdvice(Status status) throws IOException, InterruptedException {
    Balancer balancer = status.balancer();
    if (balancer.daemon().process().isEmpty()) {
      actions.add("not running on " + balancer);
      balancer.daemon().start();
    }
    Set<String> codes = status.warnings().keySet();
    for (Map.Entry<String, Remedy> advice : ADVICE.entrySet()) {
      String warning = advice.getKey() + " on " + balancer;
      if (!codes.contains(advice.getKey())) {
        warnedSince.remove(warning);
      } else if (Wait.since(warnedSince.computeIfAbsent(warning, key -> System.nanoTime()))
              .compareTo(REACTION)
          > 0) {
        actions.add(warning);
        advice.getValue().apply(balancer);
        warnedSince.remove(warning);
        return;
      }
    }
  }
}
