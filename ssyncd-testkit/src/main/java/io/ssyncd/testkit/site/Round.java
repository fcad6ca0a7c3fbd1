package io.ssyncd.testkit.site;

import io.ssyncd.testkit.site.Scenario.Event;
import io.ssyncd.testkit.site.Scenario.Failure;
import io.ssyncd.testkit.site.Verdict.HostState;
import io.ssyncd.testkit.site.Verdict.Loss;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;

/** Runs one scenario on both sites at the same time, and leaves them repaired. */
final class Round {
  /** Long enough for keepalived's checks to react to an event that interrupts nothing at first. */
  private static final int EVENT_SECONDS = 3;

  /** The guard's {@code boot_time}. */
  private static final int BOOT_SECONDS = 30;

  final Verdict verdict = new Verdict();
  final Scenario scenario;
  private final long seed;
  private final Site plain;
  private final Site ssyncd;
  private final List<Site> sites;
  private final Consumer<String> timeline;
  private final Set<Integer> unfilled = new HashSet<>();
  private boolean comparesMoves = true;

  Round(long seed, Site plain, Site ssyncd, Consumer<String> timeline) {
    this.seed = seed;
    this.scenario = Scenario.generate(seed);
    this.plain = plain;
    this.ssyncd = ssyncd;
    this.sites = List.of(plain, ssyncd);
    this.timeline = timeline;
  }

  void run() throws IOException, InterruptedException {
    timeline.accept("seed " + seed + ": " + scenario);
    Tasks.forAll(sites, Site::establishClients);
    if (ssyncd.holder().index != scenario.firstHolder()) {
      ssyncd.switchTo(ssyncd.hosts.get(scenario.firstHolder()));
    }
    Tasks.forAll(sites, site -> site.awaitService(0));
    sites.forEach(Site::finishStep);
    if (scenario.failures().isEmpty()) {
      for (Event event : scenario.events()) {
        runEvent(event);
        runStep("repair", 1, Loss.NONE, this::repair);
      }
      return;
    }
    runStep(
        "daemons-fail",
        EVENT_SECONDS,
        Loss.NONE,
        () ->
            Tasks.forAll(
                scenario.failures(),
                failure -> ssyncd.daemons.get(failure.host()).inject(failure.fault(), seed)));
    runStep("daemons-stay-down", scenario.quietSeconds(), Loss.NONE, () -> {});
    for (Event event : scenario.events()) {
      runEvent(event);
    }
    if (scenario.events().contains(Event.ALL_BOOT_WITHOUT_DAEMONS)) {
      // Until then, a daemon with the sessions from before the boot takes the VIP from its holder.
      runStep("boot-time-passes", BOOT_SECONDS, Loss.NONE, () -> {});
    }
    runStep("clients-log-in", 0, Loss.NONE, () -> sites.forEach(Site::addLateClients));
    runStep("daemons-return", 1, Loss.NONE, this::repair);
    // Only another holder can show that the late sessions were replicated.
    runStep("switch", 0, Loss.NONE, () -> ssyncd.switchTo(ssyncd.standby()));
  }

  private void runEvent(Event event) throws IOException, InterruptedException {
    runStep(
        Scenario.label(event),
        EVENT_SECONDS,
        event.loss(),
        () ->
            Tasks.forAll(
                sites,
                site -> {
                  List<Machine> restarted = site.apply(event);
                  if (site.equals(ssyncd)) {
                    restarted.forEach(this::onProxyStarted);
                  }
                }));
  }

  private void onProxyStarted(Machine host) {
    if (!ssyncd.daemons.get(host.index).works() || !Verdict.hasQuorum(hostStates())) {
      unfilled.add(host.index);
      comparesMoves = false;
    }
  }

  private void repair() throws IOException, InterruptedException {
    // No hold is excused from here on, because the VIP has no reason to move to an empty proxy.
    unfilled.clear();
    plain.repair();
    List<DaemonUnit> returned = new ArrayList<>();
    for (Failure failure : scenario.failures()) {
      if (failure.pauseSeconds() > 0) {
        Tasks.forAll(returned, DaemonUnit::awaitListening);
        ssyncd.awaitService(failure.pauseSeconds());
      }
      ssyncd.repair(ssyncd.hosts.get(failure.host()));
      returned.add(ssyncd.daemons.get(failure.host()));
    }
    ssyncd.repair();
    Tasks.forAll(sites, Site::awaitReplication);
  }

  /** Acts, and observes both sites for the given time and until they serve again. */
  private void runStep(String name, int seconds, Loss loss, Tasks.Task action)
      throws IOException, InterruptedException {
    timeline.accept(name);
    Set<Integer> barred = new HashSet<>();
    // While the daemons fail, one may still hand over to another, which is no preemption.
    if (loss == Loss.NONE && !ssyncd.daemons.stream().allMatch(DaemonUnit::works)) {
      ssyncd.hosts.forEach(host -> barred.add(host.index));
      barred.removeAll(ssyncd.recorder.holders());
    }
    try {
      action.run();
      Tasks.forAll(sites, site -> site.awaitService(seconds));
    } finally {
      barred.removeIf(host -> !ssyncd.daemons.get(host).isOutOfService());
      Set<Integer> holders = ssyncd.recorder.holders();
      long allowanceMs = Verdict.allowanceMs(hostStates(), loss, holders);
      verdict.add(
          new Verdict.Step(
              name, plain.finishStep(), ssyncd.finishStep(), allowanceMs, comparesMoves, barred));
      unfilled.removeAll(holders);
    }
  }

  private List<HostState> hostStates() {
    return ssyncd.hosts.stream()
        .map(
            host ->
                new HostState(
                    ssyncd.daemons.get(host.index).works(),
                    host.proxyRuns(),
                    unfilled.contains(host.index)))
        .toList();
  }
}
