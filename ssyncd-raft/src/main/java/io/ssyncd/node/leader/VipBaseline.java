package io.ssyncd.node.leader;

import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.NodeConfig.Probe;
import io.ssyncd.node.probe.ProbeResult;
import io.ssyncd.node.probe.ProbeRunner;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The probes that have passed on the VIP before a handover, and therefore count in its
 * verification. It only grows during a {@link HandoverRun}, so that one lost response cannot weaken
 * the verification. Only that run's thread may use it. Times are in milliseconds.
 */
final class VipBaseline {
  private static final int ATTEMPTS = 3;

  /** Attempts overlap, so a probe that times out delays the handover by only one timeout. */
  private static final long ATTEMPT_INTERVAL = 200;

  /**
   * The probes that one member can send.
   *
   * @param bystander that member, or null if it is the successor
   * @param latency how long the slowest probe took
   */
  record Selection(@Nullable String bystander, List<Probe> probes, long latency) {}

  private final ReplicatedLog raft;
  private final ProbeRunner runner;
  private final HandoverRun run;
  private final List<Probe> all;

  /** The response time of each probe that passed, by prober and probe name. */
  private final Map<String, Map<String, Long>> passed = new TreeMap<>();

  /** Why a probe did not pass, by its name. */
  private final Map<String, String> causes = new HashMap<>();

  VipBaseline(ReplicatedLog raft, ProbeRunner runner, HandoverRun run) {
    this.raft = raft;
    this.runner = runner;
    this.run = run;
    this.all = runner.probes();
  }

  /**
   * Probes the VIP from all members but its holder. It prefers a member that takes no part in the
   * handover, because that one can probe without a break.
   */
  Selection measure(String holder, String successor) throws InterruptedException {
    Duration timeout =
        all.stream().map(Probe::timeout).max(Comparator.naturalOrder()).orElse(Duration.ZERO);
    List<Map.Entry<String, CompletableFuture<List<ProbeResult>>>> pending = new ArrayList<>();
    int attemptsLeft = all.isEmpty() ? 0 : ATTEMPTS;
    long nextAttemptAt = run.now();
    while (attemptsLeft > 0 || !pending.isEmpty()) {
      if (attemptsLeft > 0 && run.now() >= nextAttemptAt) {
        attemptsLeft--;
        nextAttemptAt = run.now() + ATTEMPT_INTERVAL;
        for (var member : raft.members()) {
          if (member.reachable() && !member.name().equals(holder)) {
            pending.add(Map.entry(member.name(), runner.probeVip(member.name(), all, timeout)));
          }
        }
      }
      run.pause();
      for (var ended : pending.stream().filter(each -> each.getValue().isDone()).toList()) {
        pending.remove(ended);
        ended.getValue().getNow(List.of()).forEach(result -> add(ended.getKey(), result));
      }
      if (describeMissing(select(successor)) == null) {
        attemptsLeft = 0;
      }
    }
    return select(successor);
  }

  /** Returns why the first configured probe that the selection lacks did not pass, or null. */
  @Nullable String describeMissing(Selection selection) {
    return all.stream()
        .filter(probe -> !selection.probes().contains(probe))
        .map(Probe::name)
        .map(
            name ->
                "probe " + name + ": " + causes.getOrDefault(name, "no other member is reachable"))
        .findFirst()
        .orElse(null);
  }

  private void add(String prober, ProbeResult result) {
    if (result.passed()) {
      passed
          .computeIfAbsent(prober, name -> new HashMap<>())
          .put(result.probe(), result.duration().toMillis());
    } else if (result.failed() || !causes.containsKey(result.probe())) {
      causes.put(result.probe(), result.cause());
    }
  }

  private Selection select(String successor) {
    return passed.entrySet().stream()
        .map(
            its ->
                new Selection(
                    its.getKey().equals(successor) ? null : its.getKey(),
                    all.stream().filter(probe -> its.getValue().containsKey(probe.name())).toList(),
                    Collections.max(its.getValue().values())))
        .max(
            Comparator.comparingInt((Selection each) -> each.probes().size())
                .thenComparing(each -> each.bystander() != null))
        .orElse(new Selection(null, List.of(), 0));
  }
}
