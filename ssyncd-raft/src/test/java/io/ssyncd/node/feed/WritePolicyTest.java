package io.ssyncd.node.feed;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.feed.WritePolicy.Action;
import io.ssyncd.node.feed.WritePolicy.Destination;
import io.ssyncd.node.feed.WritePolicy.Member;
import io.ssyncd.node.feed.WritePolicy.Outage;
import io.ssyncd.node.feed.WritePolicy.Role;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Compares every combination of role, VIP, quorum and settings with a table of rules. */
class WritePolicyTest {
  private static final WritePolicy POLICY =
      new WritePolicy(Duration.ofSeconds(10), Duration.ofSeconds(2));

  /** The first row whose conditions all hold applies. "2s" means no quorum for at least 2 s. */
  private static final String RULES =
      """
      LEADER !promoted turn                 | PROMOTE
      activeActive sync caughtUp clients    | SYNC_LIVE
      activeActive sync caughtUp            | SYNC_IDLE
      LEADER promoted                       | SYNC_AS_LEADER
      LEADER                                | WAIT_FOR_TURN
      0s vip hopeless                       | alone
      0s strict hopeless                    | alone
      2s vip !hadQuorum                     | alone
      2s vip restored                       | alone
      2s strict restored                    | alone
      5s strict                             | alone
      10s vip                               | alone
      2s !vip !strict activeActive !caughtUp | alone
      2s emptyHaproxy sync                  | alone
      0s                                    | WAIT_FOR_QUORUM
      NONE                                  | WAIT_FOR_LEADER
      !caughtUp                             | WAIT_FOR_CATCH_UP
      !sync                                 | WAIT_FOR_PROMOTION
      clients                               | SYNC_LIVE
      FOLLOWER                              | SYNC_IDLE
      """;

  private static final List<String> FLAGS =
      List.of(
          "caughtUp",
          "vip",
          "strict",
          "restored",
          "hadQuorum",
          "hopeless",
          "activeActive",
          "sync",
          "clients",
          "promoted",
          "turn",
          "emptyHaproxy");
  private static final List<Integer> OUTAGE_SECONDS = List.of(0, 2, 5, 10);

  @Test
  void everyCombinationFollowsTheTable() {
    Set<String> usedRules = new HashSet<>();
    List<String> wrong = new ArrayList<>();
    for (Role role : Role.values()) {
      for (int seconds : List.of(-1, 0, 1, 2, 4, 5, 9, 10)) {
        for (int bits = 0; bits < 1 << FLAGS.size(); bits++) {
          Set<String> facts = factsOf(role, seconds, bits);
          String rule = firstRuleFor(facts);
          usedRules.add(rule);
          if (decide(role, seconds, facts) != actionOf(rule, facts)) {
            wrong.add(facts + " should follow: " + rule);
          }
        }
      }
    }

    assertThat(wrong).isEmpty();
    assertThat(usedRules).containsExactlyInAnyOrderElementsOf(RULES.lines().toList());
  }

  private static Set<String> factsOf(Role role, int seconds, int bits) {
    Set<String> facts = new HashSet<>(Set.of(role.name()));
    OUTAGE_SECONDS.stream().filter(least -> seconds >= least).forEach(it -> facts.add(it + "s"));
    for (int i = 0; i < FLAGS.size(); i++) {
      facts.add(((bits & (1 << i)) == 0 ? "!" : "") + FLAGS.get(i));
    }
    return facts;
  }

  private static String firstRuleFor(Set<String> facts) {
    return RULES
        .lines()
        .filter(
            rule ->
                facts.containsAll(
                    Arrays.asList(rule.substring(0, rule.indexOf('|')).strip().split(" ", -1))))
        .findFirst()
        .orElseThrow();
  }

  private static Action actionOf(String rule, Set<String> facts) {
    String result = rule.substring(rule.indexOf('|') + 2);
    if (result.equals("alone")) {
      return facts.contains("turn") ? Action.RESTORE_ALONE : Action.WAIT_FOR_TURN;
    }
    return Action.valueOf(result);
  }

  private static Action decide(Role role, int seconds, Set<String> facts) {
    Outage outage =
        new Outage(
            Duration.ofSeconds(seconds),
            facts.contains("vip"),
            facts.contains("strict"),
            facts.contains("restored"),
            facts.contains("hadQuorum"),
            facts.contains("hopeless"));
    return POLICY.decide(
        new Member(role, facts.contains("caughtUp"), seconds < 0 ? null : outage),
        new Destination(
            facts.contains("activeActive"),
            facts.contains("sync"),
            facts.contains("clients"),
            facts.contains("promoted"),
            facts.contains("turn"),
            facts.contains("emptyHaproxy")));
  }
}
