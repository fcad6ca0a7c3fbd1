package io.ssyncd.testkit.mishap;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;

/**
 * The faults to inject in one round, in order. The text form, such as {@code
 * pound-killed@standby1+reboot@leader}, can be passed to {@code --only} to repeat the round.
 */
record Scenario(List<FaultInjection> steps) {
  /**
   * Roles at the start of the round, in the order of {@link
   * MishapTestbed#fetchBalancersWithLeaderFirst}.
   */
  private static final List<String> ROLES = List.of("leader", "standby1", "standby2");

  private static final double SHARE_OF_PAIRS = 0.4;

  /**
   * One fault and the balancer on which it is injected.
   *
   * @param balancerIndex an index into {@link MishapTestbed#fetchBalancersWithLeaderFirst}
   */
  record FaultInjection(Mishap mishap, int balancerIndex) {
    @Override
    public String toString() {
      return mishap.name() + "@" + ROLES.get(balancerIndex);
    }
  }

  /**
   * Generates random scenarios of one or two faults each. Each scenario takes its first fault from
   * a shuffled copy of the fault catalogue. Every fault is therefore used as a first fault before
   * any is used twice.
   */
  static List<Scenario> generateRandomScenarios(List<Mishap> mishaps, Random random, int rounds) {
    List<Scenario> scenarios = new ArrayList<>();
    List<Mishap> deck = new ArrayList<>();
    while (scenarios.size() < rounds) {
      if (deck.isEmpty()) {
        deck.addAll(mishaps);
        Collections.shuffle(deck, random);
      }
      FaultInjection first = new FaultInjection(deck.remove(0), pickRandomBalancerIndex(random));
      FaultInjection second =
          new FaultInjection(
              mishaps.get(random.nextInt(mishaps.size())), pickRandomBalancerIndex(random));
      // Never inject the same fault twice in a round. For example, erasing the data directories of
      // two of the three members could lose committed log entries.
      boolean pair =
          random.nextDouble() < SHARE_OF_PAIRS && !second.mishap().equals(first.mishap());
      scenarios.add(new Scenario(pair ? List.of(first, second) : List.of(first)));
    }
    return scenarios;
  }

  /**
   * Parses a scenario such as {@code pound-killed@standby1+reboot@leader}. A step without a role
   * gets a random role.
   */
  static Scenario parse(String text, List<Mishap> mishaps, Random random) {
    List<FaultInjection> steps = new ArrayList<>();
    for (String step : text.split("\\+", -1)) {
      String[] parts = step.split("@", 2);
      int role = parts.length == 1 ? pickRandomBalancerIndex(random) : ROLES.indexOf(parts[1]);
      if (role < 0) {
        throw new IllegalArgumentException(
            "The role in " + step + " must be one of " + ROLES + ".");
      }
      Mishap mishap = MishapCatalog.findByName(parts[0]);
      if (!mishaps.contains(mishap)) {
        throw new IllegalArgumentException(
            "The mishap " + mishap.name() + " needs a farm that this release does not support.");
      }
      steps.add(new FaultInjection(mishap, role));
    }
    return new Scenario(steps);
  }

  /**
   * Returns the index of the balancer on which to inject a fault: the leader (0) with a probability
   * of 50 %, and otherwise one of the two standbys.
   */
  private static int pickRandomBalancerIndex(Random random) {
    return random.nextBoolean() ? 0 : 1 + random.nextInt(2);
  }

  boolean hasPersistentFault() {
    return steps.stream().anyMatch(step -> step.mishap().lastsUntilUndone());
  }

  @Override
  public String toString() {
    return steps.stream().map(FaultInjection::toString).collect(Collectors.joining("+"));
  }
}
