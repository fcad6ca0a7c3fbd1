package io.ssyncd.node.probe;

import io.ssyncd.log.collect.Lists;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.NodeConfig.Probe;
import io.ssyncd.node.NodeStatus.ProbeStatus.State;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.members.ClusterMemberView.MemberInfo;
import io.ssyncd.node.peer.ClientPorts;
import io.ssyncd.node.probe.ProbeRound.Attempt;
import io.ssyncd.node.probe.ProbeRound.Finding;
import io.ssyncd.node.probe.ProbeRound.Kind;
import io.ssyncd.node.probe.ProbeRound.Listener;
import io.ssyncd.node.probe.ProbeRound.Peer;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.node.vip.VipWatch;
import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.net.InetAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Has other members probe this balancer, and derives its readiness from the results.
 *
 * <p>While a probe passes, a round is a single request. After a failure, a round is a comparison:
 * several members probe this balancer, the VIP and the other balancers at the same moment. {@link
 * ProbeRound} interprets a round, and {@link ProbeVerdict} a series of them.
 *
 * <p>The state is confined to the monitor's thread. The public methods are thread-safe.
 */
public final class ProbeMonitor implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(ProbeMonitor.class);

  /** The maximum number of other members in a comparison. */
  private static final int MAX_PEERS = 4;

  /** A prober that notices a timeout this late was stalled, and may have missed the response. */
  private static final Duration MAX_LATENESS = Duration.ofMillis(500);

  /** A passing {@link FloatingIpProbe} is repeated this rarely, because it is expensive. */
  private static final Duration FLOATING_IP_INTERVAL = Duration.ofMinutes(1);

  /**
   * The monitor's view of the rest of the member.
   *
   * @param members all members, including this one
   * @param readiness this member's readiness
   * @param servesWithoutKnownVip whether clients use this member, if no probed address shows that
   * @param awaitsFloatingIp whether a provider's API has yet to move the VIP to this MASTER
   * @param activeActive whether clients use every balancer, so that no probe needs a VIP
   * @param onBeingProbed told whether changes in this standby's proxies may be caused by probes
   * @param onFailedOnVip receives the cause of a fault that only serving again can rule out
   */
  public record Context(
      String self,
      boolean witness,
      Duration interval,
      VipWatch.HostNetworkState host,
      Supplier<List<MemberInfo>> members,
      Supplier<MemberReadiness> readiness,
      BooleanSupplier servesWithoutKnownVip,
      BooleanSupplier awaitsFloatingIp,
      BooleanSupplier activeActive,
      Supplier<List<ClientPorts>> clientPorts,
      Consumer<Boolean> onBeingProbed,
      Consumer<String> onFailedOnVip) {}

  private final MemberRuntime runtime;
  private final ProbeRunner runner;
  private final Context context;
  private final NodeLoop thread;
  private final Map<Probe, Watch> watches = new LinkedHashMap<>();
  private volatile List<ProbeReport> reports = List.of();
  private volatile Map<String, Readiness> subjects = Map.of();
  private volatile @Nullable Bytes encodedReports;

  public ProbeMonitor(MemberRuntime runtime, ProbeRunner runner, Context context) {
    this.runtime = runtime;
    this.runner = runner;
    this.context = context;
    this.thread = runtime.newLoop("ssyncd-probe-monitor-" + context.self());
  }

  /** Starts to watch the runner's current probes. An unchanged probe keeps its verdict. */
  public void applyConfiguration() {
    thread.execute(
        () -> {
          List<Probe> probes = context.witness() ? List.of() : runner.probes();
          watches.keySet().retainAll(probes);
          for (Probe probe : probes) {
            if (!watches.containsKey(probe)) {
              Watch watch = new Watch(probe);
              watches.put(probe, watch);
              thread.execute(watch::startRound);
            }
          }
          publish();
        });
  }

  /** Returns a readiness subject for each probe that makes this member unready. */
  public Map<String, Readiness> readiness() {
    return subjects;
  }

  /** Returns whether a probe shows that clients of this member are not served. */
  public boolean isFailing() {
    return reports.stream().anyMatch(ProbeMonitor::isFailing);
  }

  private static boolean isFailing(ProbeReport report) {
    return report.state() == State.FAILING || report.state() == State.NOT_READY;
  }

  /** Returns the field for this member's status message, or null if it has no probes. */
  public @Nullable Bytes statusField() {
    return encodedReports;
  }

  public ProbeOverview overview() {
    return new ProbeOverview(Lists.map(runner.probes(), Probe::name), context.members().get());
  }

  @Override
  public void close() {
    thread.close();
  }

  private void publish() {
    reports = watches.values().stream().map(Watch::report).toList();
    subjects = findSubjects();
    encodedReports =
        runner.probes().isEmpty() ? null : ProbeCodec.encodeReports(reports, findGaps());
    context
        .onBeingProbed()
        .accept(
            watches.values().stream().noneMatch(watch -> watch.serving)
                && watches.values().stream().anyMatch(watch -> watch.running || watch.compared));
  }

  private List<String> findGaps() {
    Map<Probe, Integer> redirects = new HashMap<>();
    watches.forEach((probe, watch) -> redirects.put(probe, watch.ownRedirectPort));
    return ProbeCoverage.findGaps(
        redirects,
        context.clientPorts().get(),
        watches.values().stream().flatMap(watch -> Stream.ofNullable(watch.ownAddress)).toList());
  }

  /**
   * A member that has an outage also counts the probes that it fails and that make all other
   * balancers unready. Each member would otherwise have a fault that the other lacks, and a leader
   * whose proxy is down would not hand over.
   */
  private Map<String, Readiness> findSubjects() {
    boolean hasOutage =
        reports.stream().anyMatch(report -> report.state() == State.NOT_READY)
            || context.readiness().get().subjects().entrySet().stream()
                .anyMatch(
                    each ->
                        each.getValue().isProblem()
                            && each.getValue().impact() == Readiness.Impact.OUTAGE
                            && !each.getKey().equals(MemberReadiness.CLUSTER)
                            && !each.getKey().startsWith(ProbeOverview.subjectOf("")));
    Map<String, Readiness> found = new TreeMap<>();
    for (Watch watch : watches.values()) {
      ProbeReport report = watch.report();
      if (report.state() == State.NOT_READY || (hasOutage && watch.failsLikeUnreadyPeers())) {
        found.put(ProbeOverview.subjectOf(report.probe()), Readiness.unavailable(report.detail()));
      }
    }
    return found;
  }

  /** Runs the rounds of one probe, one at a time. */
  private final class Watch {
    private final Probe probe;
    private final int checksum;
    private final ProbeVerdict verdict = new ProbeVerdict();
    private boolean serving;
    private boolean probesVip;

    /** When the VIP last passed. With a static floating IP, null unless this member serves. */
    private @Nullable Long vipPassedNanos;

    private int ownRedirectPort;
    private @Nullable InetAddress ownAddress;
    private Listener listener = Listener.UNKNOWN;
    private ProbeResult.@Nullable Certificate certificate;

    /** Why this member is not probed now; empty if it is. */
    private String pause = "";

    /** Why a pass says little about the clients' path; empty if it does not. */
    private String caveat = "";

    /** The member from which the last round passed; null if the next round must compare. */
    private @Nullable String prober;

    private boolean running;
    private long roundNumber;

    /** Whether another balancer is failing, and therefore has this one probed for comparison. */
    private boolean compared;

    /** Whether this probe makes each other balancer unready that it is checked on. */
    private boolean allPeersUnready;

    Watch(Probe probe) {
      this.probe = probe;
      this.checksum = ProbeCodec.checksum(probe);
    }

    ProbeReport report() {
      String limitation = pause.isEmpty() && verdict.state() == State.PASSING ? caveat : pause;
      boolean limited = !limitation.isEmpty() && verdict.state() != State.NOT_READY;
      return new ProbeReport(
          probe.name(),
          checksum,
          limited ? State.UNCHECKED : verdict.state(),
          limited ? limitation : verdict.detail(),
          serving,
          listener.coversVip(),
          verdict.vipPassedBefore(),
          certificate);
    }

    boolean failsLikeUnreadyPeers() {
      return verdict.failedLastRound() && allPeersUnready;
    }

    void startRound() {
      if (watches.get(probe) != this) {
        return;
      }
      long startedNanos = runtime.nanoTime();
      var unused =
          CompletableFuture.completedFuture(this)
              .thenCompose(Watch::runRound)
              .whenCompleteAsync(
                  (interval, error) -> {
                    if (error != null) {
                      log.error("Internal error in probe {}.", probe.name(), error);
                    }
                    Duration period =
                        error == null ? interval : context.interval().multipliedBy(30);
                    NodeLoop.Timer unusedNext =
                        thread.schedule(
                            period.minusNanos(runtime.nanoTime() - startedNanos), this::startRound);
                    long ended = roundNumber;
                    // A proxy reports a changed session shortly after it has responded.
                    NodeLoop.Timer unusedEnd =
                        thread.schedule(
                            context.interval().dividedBy(8),
                            () -> {
                              running &= roundNumber != ended;
                              publish();
                            });
                    publish();
                  },
                  thread);
    }

    /** Returns the time from the start of this round to the start of the next. */
    private CompletableFuture<Duration> runRound() {
      roundNumber++;
      inspectHost();
      verdict
          .setServing(serving)
          .ifPresent(
              cause ->
                  context
                      .onFailedOnVip()
                      .accept(
                          "probe "
                              + probe.name()
                              + " failed when this member last held the VIP: "
                              + cause));
      pause = findReasonToPause();
      if (!pause.isEmpty()) {
        certificate = null;
        compared = false;
        return CompletableFuture.completedFuture(context.interval());
      }
      List<MemberInfo> members = listOtherMembers();
      running = true;
      publish();
      String target = serving && probesVip ? ProbeRunner.VIP : context.self();
      CompletableFuture<ProbeRound> round =
          prober == null || (listener == Listener.NOT_ON_VIP && !serving)
              ? compare(members)
              : attempt(prober, target)
                  .thenComposeAsync(
                      only ->
                          only.result().passed()
                              ? CompletableFuture.completedFuture(toRound(members, List.of(only)))
                              : compare(members),
                      thread);
      return round.thenApplyAsync(this::judge, thread);
    }

    private void inspectHost() {
      listener = Listener.UNKNOWN;
      caveat = "";
      InetAddress own = findOwnAddress();
      ownAddress = own;
      InetAddress vip = probe.vip().orElse(null);
      probesVip = vip != null;
      if (vip == null) {
        serving = context.servesWithoutKnownVip().getAsBoolean();
        if (!context.activeActive().getAsBoolean()) {
          caveat = "it passes on the member's own address, but promotion.vip is not set";
        }
        return;
      }
      try {
        if (runner.hasStaticFloatingIp()) {
          serving = context.servesWithoutKnownVip().getAsBoolean();
          Long passed = serving ? vipPassedNanos : null;
          vipPassedNanos = passed;
          probesVip =
              serving
                  && (passed == null
                      || runtime.nanoTime() - passed > FLOATING_IP_INTERVAL.toNanos());
          // Behind NAT, clients arrive at the host's own address.
          if (context.host().hasAddress(vip)) {
            listener = LocalSockets.findListener(vip, own, probe.port());
          }
          return;
        }
        serving = context.host().hasAddress(vip);
        listener = LocalSockets.findListener(vip, own, probe.port());
        if (!serving && own != null && LocalSockets.isOffVipNetwork(own, vip)) {
          caveat =
              "it passes on "
                  + ProbeClient.format(own)
                  + ", which is not on the VIP's network; set promotion.probe-addresses";
        }
      } catch (IOException e) {
        caveat = serving ? "" : "it passes, but the member cannot list its sockets: " + e;
      }
    }

    private @Nullable InetAddress findOwnAddress() {
      try {
        return runner.addressOf(context.self(), probe);
      } catch (IOException e) {
        log.trace("The probers will report that this member has no address.", e);
        return null;
      }
    }

    private String findReasonToPause() {
      MemberReadiness own = context.readiness().get();
      if (own.isInMaintenance()) {
        return "the member is in maintenance mode";
      }
      if (serving && probesVip && context.awaitsFloatingIp().getAsBoolean()) {
        return "the provider has yet to move the floating IP";
      }
      if (runner.hasStaticFloatingIp() && listener == Listener.VIP_ONLY) {
        return "its proxy listens only on the floating IP";
      }
      boolean stoppedOnPurpose =
          listener == Listener.NONE
              && own.subjects().values().stream()
                  .anyMatch(its -> its.deliberate() && its.impact() == Readiness.Impact.OUTAGE);
      if (serving || (probe.standbys() && !stoppedOnPurpose)) {
        return "";
      }
      String why = "the service does not run on a standby";
      verdict.update(new Finding(Kind.CANNOT_BE_PROBED, why));
      return why;
    }

    /** Returns the reachable members, with the VIP holder first and the witnesses last. */
    private List<MemberInfo> listOtherMembers() {
      List<MemberInfo> others =
          context.members().get().stream()
              .filter(member -> member.member().reachable())
              .filter(member -> !member.name().equals(context.self()))
              .sorted(
                  Comparator.comparing((MemberInfo member) -> !member.holdsVip())
                      .thenComparing(member -> member.member().witness())
                      .thenComparing(member -> !ProbeOverview.runsProbes(member)))
              .limit(MAX_PEERS)
              .toList();
      List<ProbeReport> theirs =
          others.stream().flatMap(each -> findReport(each).stream()).toList();
      compared = probe.vip().isPresent() && theirs.stream().anyMatch(ProbeMonitor::isFailing);
      List<State> states =
          others.stream()
              .filter(member -> !member.readiness().isInMaintenance())
              .flatMap(member -> findReport(member).stream())
              .map(ProbeReport::state)
              .toList();
      allPeersUnready = !states.isEmpty() && states.stream().allMatch(State.NOT_READY::equals);
      if (theirs.stream().anyMatch(ProbeReport::vipPassedBefore)) {
        verdict.onVipPassed();
      }
      return others;
    }

    private Optional<ProbeReport> findReport(MemberInfo member) {
      return ProbeOverview.reportsOf(member).stream()
          .filter(report -> report.probe().equals(probe.name()) && report.checksum() == checksum)
          .findAny();
    }

    private CompletableFuture<ProbeRound> compare(List<MemberInfo> members) {
      List<String> targets = new ArrayList<>(List.of(context.self()));
      if (probesVip) {
        targets.add(ProbeRunner.VIP);
      }
      // A standby that lacks this probe, as during a rollout, would take its requests for clients.
      members.stream()
          .filter(member -> member.holdsVip() || findReport(member).isPresent())
          .filter(member -> !member.member().witness() && !member.readiness().isInMaintenance())
          .forEach(member -> targets.add(member.name()));
      List<String> probers = new ArrayList<>();
      members.stream().filter(ProbeOverview::runsProbes).forEach(each -> probers.add(each.name()));
      List<MemberInfo> balancers =
          members.stream().filter(member -> findReport(member).isPresent()).toList();
      if (balancers.size() == 1) {
        // One broken backend of several must not fail a round, so the only balancer tries twice.
        probers.add(balancers.get(0).name());
      }
      List<CompletableFuture<Attempt>> attempts = new ArrayList<>();
      for (String target : targets) {
        probers.forEach(each -> attempts.add(attempt(each, target)));
        if (!target.equals(context.self()) && !(serving && target.equals(ProbeRunner.VIP))) {
          attempts.add(attempt(context.self(), target));
        }
      }
      return runner.all(attempts).thenApplyAsync(all -> toRound(members, all), thread);
    }

    private CompletableFuture<Attempt> attempt(String from, String target) {
      return runner
          .run(from, probe, target, probe.timeout())
          .thenApply(
              result ->
                  result.failed()
                          && result.duration().compareTo(probe.timeout().plus(MAX_LATENESS)) > 0
                      ? ProbeResult.notRun(probe.name(), from + " is overloaded")
                      : result)
          .thenApply(result -> new Attempt(from, target, result));
    }

    private ProbeRound toRound(List<MemberInfo> members, List<Attempt> attempts) {
      List<Peer> peers = new ArrayList<>();
      for (MemberInfo member : members) {
        Optional<ProbeReport> report = findReport(member);
        peers.add(
            new Peer(
                member.name(),
                member.member().witness(),
                report.map(ProbeReport::serving).orElse(member.holdsVip()),
                report.map(ProbeReport::listensOnVip).orElse(false),
                member.readiness().readinessFor(MemberReadiness.HANDOVER).isProblem()));
      }
      return new ProbeRound(context.self(), serving, listener, peers, attempts);
    }

    private Duration judge(ProbeRound round) {
      Finding finding = round.finding();
      if (round.passes(ProbeRunner.VIP)) {
        vipPassedNanos = runtime.nanoTime();
        verdict.onVipPassed();
      }
      verdict.update(finding);
      certificate = round.certificate().orElse(null);
      // A round that fails during a handover must not hide the redirect from the drill's report.
      if (finding.kind() == Kind.PASSED) {
        ownRedirectPort = round.ownRedirectPort();
      }
      prober =
          round.attempts().stream()
              .filter(attempt -> finding.kind() == Kind.PASSED && attempt.result().passed())
              .filter(attempt -> attempt.target().equals(round.target()))
              .map(Attempt::prober)
              .findFirst()
              .orElse(null);
      if (verdict.isRecovering()) {
        return context.interval().dividedBy(4);
      }
      boolean settled =
          finding.kind() == Kind.CANNOT_BE_PROBED && verdict.state() == State.UNCHECKED;
      return context.interval().multipliedBy(settled ? 2 : 1);
    }
  }
}
