package io.ssyncd.node.policy;

import static io.ssyncd.node.policy.SimulatedMember.NEVER;

import io.ssyncd.node.NodeState;
import io.ssyncd.node.internal.LeadershipTransferDecision;
import io.ssyncd.node.policy.LeadershipPolicy.Rule;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.SplittableRandom;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;

/**
 * Executes the commands of a scenario file or a random history. The README.md beside the scenario
 * files describes them.
 */
final class Script {
  private final List<Rule> rules;
  private final SplittableRandom random;
  private final StringBuilder trace;
  private SimulatedCluster cluster;
  private String verdict = "none";

  Script(List<Rule> rules, SplittableRandom random, StringBuilder trace) {
    this.rules = rules;
    this.random = random;
    this.trace = trace;
  }

  SimulatedCluster cluster() {
    return cluster;
  }

  /** Returns whether the last planned handover was started. */
  boolean wasHandoverAccepted() {
    return verdict.equals("proceed");
  }

  void execute(String line) {
    String[] words = line.split(" ");
    if (words[0].equals("cluster")) {
      cluster =
          new SimulatedCluster(
              Arrays.asList(words).subList(2, words.length),
              SimulatedCluster.Setup.valueOf(words[1].toUpperCase(Locale.ROOT).replace('-', '_')),
              rules,
              random,
              trace);
    }
    cluster.trace(">", line);
    cluster.noteActivity();
    if (!List.of("wait", "settle", "expect").contains(words[0])) {
      cluster.failOpen.onEvent();
    }
    switch (words[0]) {
      case "cluster" -> {}
      case "lose-adverts" -> cluster.keepalived.silentUntil = cluster.now + millis(words[1]);
      case "crash-loop" -> cluster.member(words[1]).lifetime = millis(words[2]);
      case "serving" -> beginServing(cluster.member(words[1]));
      case "wait" -> cluster.runFor(millis(words[1]));
      case "settle" -> cluster.invariants.settle();
      case "expect" -> expect(words);
      case "nopreempt" -> cluster.keepalived.preempts = false;
      case "no-clients" -> cluster.hasClients = false;
      case "vip-poll" -> cluster.vipPollInterval = millis(words[1]);
      case "network" -> {
        cluster.maxMessageDelay = millis(words[1]);
        cluster.lossPercent = Integer.parseInt(words[2].replace("%", ""));
      }
      case "drop-transfers" -> cluster.dropsTransfers = true;
      case "heal" -> {
        cluster.dropsTransfers = false;
        Arrays.fill(cluster.segment, 0);
        Arrays.stream(cluster.blocked).forEach(row -> Arrays.fill(row, false));
      }
      case "block" -> {
        int one = cluster.member(words[1]).index;
        int other = cluster.member(words[2]).index;
        cluster.blocked[one][other] = true;
        cluster.blocked[other][one] = true;
      }
      case "deliver-status" -> {
        SimulatedMember sender = cluster.member(words[1]);
        cluster.member(words[2]).daemon.peers[sender.index].status = sender.daemon.published;
      }
      case "promotion-time" -> cluster.member(words[1]).promotionTime = millis(words[2]);
      case "restore-time" -> cluster.member(words[1]).restoreTime = millis(words[2]);
      case "fault", "fault-as-leader", "repair" -> changeFaults(cluster.member(words[1]), words);
      case "switch" -> transfer(cluster.member(words[1]), words[1], words.length > 2);
      case "maintenance" -> setMaintenance(cluster.member(words[1]), words[2]);
      default -> {
        for (int i = 1; i < words.length; i++) {
          apply(words[0], cluster.member(words[i]), cluster.member(words[1]).index + 1);
        }
      }
    }
  }

  private void apply(String command, SimulatedMember member, int segment) {
    SimulatedMember.Daemon daemon = member.daemon;
    switch (command) {
      case "start" -> {
        if (!member.powered) {
          member.boot();
        }
        member.startDaemon();
      }
      case "boot" -> member.boot();
      case "unguarded" -> {
        member.guard = null;
        member.boot();
      }
      case "kill" -> member.killDaemon();
      case "crash" -> {
        member.killDaemon();
        member.powered = false;
        cluster.keepalived.step();
      }
      case "wipe" -> {
        member.hasRecords = false;
        member.everUpToDate = false;
        member.maintenance = false;
        cluster.raft.wipe(member);
      }
      case "stop" -> {
        daemon.stoppingSince = cluster.now;
        daemon.hadQuorumAtStop = cluster.raft.serverOf(member).quorum;
      }
      case "pause" -> daemon.pausedSince = cluster.now;
      case "stall" -> daemon.stalledSince = cluster.now;
      case "resume" -> {
        daemon.pausedSince = NEVER;
        daemon.stalledSince = NEVER;
        daemon.woken = true;
      }
      case "isolate" -> cluster.segment[member.index] = segment;
      case "next-winner" -> cluster.raft.favourite = member;
      case "holds-vip" -> cluster.keepalived.placeVip(member);
      default -> throw new IllegalArgumentException("The command " + command + " is unknown.");
    }
  }

  /** Starts all members with records, and runs until the given one leads and holds the VIP. */
  private void beginServing(SimulatedMember leader) {
    for (SimulatedMember member : cluster.members) {
      member.hasRecords = cluster.hasClients;
      member.everUpToDate = true;
      member.startDaemon();
    }
    cluster.runFor(2_000);
    cluster.raft.startTransfer(leader, leader, false);
    cluster.runFor(8_000);
    cluster.keepalived.moves = 0;
    cluster.raft.leaderChanges = 0;
  }

  private void changeFaults(SimulatedMember member, String[] words) {
    if (words[0].equals("repair")) {
      member.faults.clear();
      member.faultsAsLeader.clear();
    } else {
      (words[0].equals("fault") ? member.faults : member.faultsAsLeader)
          .put(words[2], SimulatedMember.FAULTS.get(words[3]));
    }
    member.onFaultsChanged();
  }

  /** Follows {@code PlannedHandovers}, but gives up where the command would wait for readiness. */
  private void transfer(SimulatedMember on, String target, boolean force) {
    SimulatedMember.Daemon daemon = on.daemon;
    LeadershipTransferDecision check =
        PlannedHandoverCheck.check(on.settings, daemon.facts(), target, false, false);
    boolean proceeds = force || check.verdict() == LeadershipTransferDecision.Verdict.PROCEED;
    verdict = proceeds ? "proceed" : check.verdict().name().toLowerCase(Locale.ROOT);
    if (!proceeds) {
      cluster.trace(on.name, "does not hand over: " + check.reason());
      return;
    }
    runUntil(
        () ->
            !PlannedHandoverCheck.wouldBeUndone(
                on.settings, daemon.facts(), daemon.decision.unreplicated(), target),
        6_000);
    if (on.isActive()) {
      cluster.raft.startTransfer(on, cluster.member(target), false);
    }
  }

  private void setMaintenance(SimulatedMember member, String mode) {
    if (mode.equals("on") && cluster.raft.leads(member)) {
      Facts.Peer best = member.policy.bestSuccessor(member.daemon.facts());
      verdict = "refuse";
      if (best != null) {
        transfer(member, best.name(), false);
      }
      if (!wasHandoverAccepted() || !runUntil(() -> isServedByAnother(member), 60_000)) {
        return;
      }
    }
    member.maintenance = !mode.equals("off");
  }

  private boolean isServedByAnother(SimulatedMember member) {
    SimulatedMember leader = cluster.raft.leader();
    return leader != null && !leader.equals(member) && leader.daemon.stage == NodeState.INGESTING;
  }

  private boolean runUntil(BooleanSupplier condition, long timeout) {
    for (long end = cluster.now + timeout; !condition.getAsBoolean(); cluster.step(100)) {
      if (cluster.now >= end) {
        return false;
      }
    }
    return true;
  }

  private void expect(String[] words) {
    SimulatedMember leader = cluster.raft.leader();
    String actual =
        switch (words[1]) {
          case "leader" -> leader == null ? "none" : leader.name;
          case "vip" ->
              cluster.keepalived.holders().isEmpty()
                  ? "none"
                  : cluster.keepalived.holders().stream()
                      .map(holder -> holder.name)
                      .collect(Collectors.joining(","));
          case "served" ->
              cluster.keepalived.holders().stream().anyMatch(SimulatedMember::servesWeb)
                  ? "yes"
                  : "no";
          case "vip-moves" -> String.valueOf(cluster.keepalived.moves);
          case "leader-changes" -> String.valueOf(cluster.raft.leaderChanges);
          case "verdict" -> verdict;
          case "track" -> String.valueOf(cluster.member(words[2]).track);
          case "rule" -> cluster.member(words[2]).daemon.decision.rule().word();
          default -> throw new IllegalArgumentException("The fact " + words[1] + " is unknown.");
        };
    if (!actual.equals(words[words.length - 1])) {
      throw new AssertionError("\"" + String.join(" ", words) + "\" found " + actual + ".");
    }
  }

  private static long millis(String time) {
    return time.endsWith("ms")
        ? Long.parseLong(time.substring(0, time.length() - 2))
        : 1_000 * Long.parseLong(time.substring(0, time.length() - 1));
  }
}
