package io.ssyncd.testkit.site;

import io.ssyncd.testkit.site.Scenario.DaemonFault;
import io.ssyncd.testkit.site.Scenario.Event;
import io.ssyncd.testkit.site.Verdict.Observation;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;

/** Measures the failovers of two distributions in turns, while their daemons work. */
final class FailoverComparison {
  /** Covers the interval between requests and one VRRP advertisement. */
  private static final long RESOLUTION_MS = 50;

  private enum Cause {
    HOST_CRASH,
    HAPROXY_CRASH,
    SWITCH,
    DAEMON_STOP
  }

  /** The failovers of one distribution that had the same cause. */
  record Series(List<Observation> failovers) {
    private long[] gapsMs() {
      return failovers.stream().mapToLong(Observation::longestGapMs).sorted().toArray();
    }

    long medianMs() {
      long[] gaps = gapsMs();
      return (gaps[(gaps.length - 1) / 2] + gaps[gaps.length / 2]) / 2;
    }

    int moved() {
      return failovers.stream().mapToInt(each -> each.moved() + each.lost()).sum();
    }

    /** Election timeouts are random, so only a median above the baseline's range counts. */
    boolean isWorseThan(Series baseline) {
      return moved() > baseline.moved()
          || Arrays.stream(baseline.gapsMs()).allMatch(gap -> medianMs() > gap + RESOLUTION_MS);
    }

    @Override
    public String toString() {
      return "median %d ms of %s, moved %d"
          .formatted(medianMs(), Arrays.toString(gapsMs()), moved());
    }
  }

  private FailoverComparison() {}

  /**
   * Prints the longest gaps between two responses, and returns whether the tested site was no
   * worse.
   */
  static boolean run(Site baseline, Site tested, int rounds, Consumer<String> timeline)
      throws IOException, InterruptedException {
    boolean passed = true;
    for (Cause cause : Cause.values()) {
      Series before = new Series(new ArrayList<>());
      Series after = new Series(new ArrayList<>());
      for (int round = 0; round < rounds; round++) {
        List<Site> sites = round % 2 == 0 ? List.of(baseline, tested) : List.of(tested, baseline);
        // Repairs start JVMs, so they must not overlap with a measurement on the other site.
        Tasks.forAll(
            sites,
            site -> {
              site.repair();
              site.establishClients();
              // The leadership rules pause for 5 s after a transfer.
              site.awaitService(5);
            });
        for (Site site : sites) {
          timeline.accept(Scenario.label(cause));
          (site.equals(tested) ? after : before).failovers().add(measure(site, cause));
        }
      }
      boolean worse = after.isWorseThan(before);
      passed &= !worse;
      System.out.printf(
          "%s %s: %s; baseline: %s%n",
          worse ? "FAILED" : "ok    ", Scenario.label(cause), after, before);
    }
    return passed;
  }

  private static Observation measure(Site site, Cause cause)
      throws IOException, InterruptedException {
    Machine holder = site.holder();
    site.finishStep();
    switch (cause) {
      case HOST_CRASH -> site.apply(Event.HOLDER_HOST_CRASHES);
      case HAPROXY_CRASH -> site.apply(Event.HOLDER_PROXY_CRASHES);
      case SWITCH -> site.switchTo(site.standby());
      case DAEMON_STOP -> site.daemons.get(holder.index).inject(DaemonFault.STOPPED, 0);
    }
    Site.await("the VIP leaves " + holder, () -> !holder.holdsVip());
    site.awaitService(1);
    return site.finishStep();
  }
}
