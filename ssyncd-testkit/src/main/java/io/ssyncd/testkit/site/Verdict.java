package io.ssyncd.testkit.site;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.ToLongFunction;

/** Decides whether the ssyncd site was worse than the plain site in one round. */
final class Verdict {
  static final long TOLERANCE_MS = 3_000;
  static final long TWO_HOLDERS_MS = 1_000;

  /** The limit in ssyncd-wait.lua. */
  static final long HOLD_MS = 5_000;

  /** The guard leaves FAULT after two requests without a response, and runs once a second. */
  static final long GUARD_MS = 3_000;

  /** What a step takes down. */
  enum Loss {
    /** Neither the VIP holder's proxy nor its host. */
    NONE,
    /** The VIP holder's proxy or host. */
    HOLDER,
    /** All hosts, which then boot. */
    ALL_HOSTS
  }

  /** Twice {@code promotion.deadline}. */
  static final long NO_QUORUM_MS = 20_000;

  /**
   * What the drill has done to a host of the ssyncd site.
   *
   * @param unfilled its proxy started when no daemon could fill it, and has served no client yet
   */
  record HostState(boolean daemonWorks, boolean proxyRuns, boolean unfilled) {}

  /**
   * What one site's clients and kernels showed during one step.
   *
   * @param twoHoldersMs the longest time for which several hosts had the VIP
   * @param moved the number of established clients that changed their server
   * @param lost the same for the clients that logged in while daemons were down
   * @param newHolders the hosts that acquired the VIP
   */
  record Observation(
      long downMs,
      long longestGapMs,
      long twoHoldersMs,
      int moved,
      int lost,
      Set<Integer> newHolders) {}

  /**
   * @param comparesMoves false once a proxy has started that no daemon could fill
   * @param barred the hosts that must not acquire the VIP
   */
  record Step(
      String name,
      Observation plain,
      Observation ssyncd,
      long allowanceMs,
      boolean comparesMoves,
      Set<Integer> barred) {
    /** An allowance or an outage of the plain site excuses nothing in another step. */
    long excessMs() {
      return Math.max(0, ssyncd.downMs() - plain.downMs() - allowanceMs);
    }
  }

  private final List<Step> steps = new ArrayList<>();

  static boolean hasQuorum(List<HostState> hosts) {
    return hosts.stream().filter(HostState::daemonWorks).count() > hosts.size() / 2;
  }

  /**
   * Returns the documented time without service after an event.
   *
   * @param holders the hosts that have the VIP afterwards
   */
  static long allowanceMs(List<HostState> hosts, Loss loss, Set<Integer> holders) {
    long holdMs = holders.stream().anyMatch(host -> hosts.get(host).unfilled()) ? HOLD_MS : 0;
    if (loss == Loss.NONE) {
      return holdMs;
    }
    if (hasQuorum(hosts)
        && hosts.stream().anyMatch(host -> host.daemonWorks() && host.proxyRuns())) {
      return 0;
    }
    boolean guardTakesOver =
        hosts.stream().anyMatch(host -> !host.daemonWorks() && host.proxyRuns());
    return (guardTakesOver ? GUARD_MS : NO_QUORUM_MS) + holdMs;
  }

  void add(Step step) {
    steps.add(step);
  }

  /** Returns one sentence for each violated rule. */
  List<String> violations() {
    List<String> found = new ArrayList<>();
    if (sum(Step::excessMs) > TOLERANCE_MS) {
      found.add(
          "The ssyncd site was down for %d ms longer than the plain site and the documented waits."
              .formatted(sum(Step::excessMs)));
    }
    long moreMoves =
        sum(step -> step.comparesMoves() ? step.ssyncd().moved() - step.plain().moved() : 0);
    if (moreMoves > 0) {
      found.add("ssyncd moved %d more established clients than plain peers.".formatted(moreMoves));
    }
    for (Step step : steps) {
      Observation seen = step.ssyncd();
      if (seen.twoHoldersMs() > TWO_HOLDERS_MS) {
        found.add(
            "%s: Two hosts held the VIP for %d ms.".formatted(step.name(), seen.twoHoldersMs()));
      }
      if (seen.lost() > 0) {
        found.add(
            "%s: %d clients lost a session that was created while daemons were down."
                .formatted(step.name(), seen.lost()));
      }
      if (!Collections.disjoint(seen.newHolders(), step.barred())) {
        found.add(step.name() + ": A standby without a working daemon preempted a working holder.");
      }
    }
    return found;
  }

  String figures() {
    return String.format(
        Locale.ROOT,
        "down %.1f s (plain %.1f, allowed %.0f, excess %.1f), two holders %.2f s, moved %d (plain"
            + " %d), lost %d",
        sum(step -> step.ssyncd().downMs()) / 1e3,
        sum(step -> step.plain().downMs()) / 1e3,
        sum(Step::allowanceMs) / 1e3,
        sum(Step::excessMs) / 1e3,
        steps.stream().mapToLong(step -> step.ssyncd().twoHoldersMs()).max().orElse(0) / 1e3,
        sum(step -> step.ssyncd().moved()),
        sum(step -> step.plain().moved()),
        sum(step -> step.ssyncd().lost()));
  }

  private long sum(ToLongFunction<Step> figure) {
    return steps.stream().mapToLong(figure).sum();
  }
}
