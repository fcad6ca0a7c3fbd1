package io.ssyncd.node.members;

import io.ssyncd.node.Endpoint;
import java.util.Collections;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * Which of its farms a member would not serve, hear or write if it led, and why. Members are
 * compared by these sets: who has all Pounds that another has, and more, is the better one to lead;
 * if they have the same, who hears and could write all that the other does, and more. A deaf Pound
 * and one that would refuse the sessions are alike: moving from one to the other would cost those
 * that are served now. So no two members are each better than the other, and leadership does not go
 * to and fro.
 *
 * @param problems why a farm is not heard, by its name; the others are
 */
public record FarmHealth(SortedMap<String, Problem> problems) {
  /**
   * Stands for the address that traffic comes to, where this host cannot have it. No farm has a
   * slash in its name.
   */
  static final String ADDRESS = "the address/";

  /**
   * Stands for the host itself, where an operator has taken it out of service. A release that does
   * not know this takes such a member for a bad one to lead, as it should.
   */
  private static final String SERVICE = "its service/";

  /** Begins what a state machine beside the table lacks. */
  private static final String LACKS = "/";

  /** Nothing is wrong. */
  public static final FarmHealth GOOD = new FarmHealth(Collections.emptySortedMap());

  public FarmHealth {
    problems = Collections.unmodifiableSortedMap(new TreeMap<>(problems));
  }

  /** Why what happens in a farm's Pound is not heard. */
  public enum Problem {
    /** Its Pound, or its link to it, is not there; that may pass by itself. */
    AWAY,
    /** Its Pound takes sessions and tells of none, until somebody restarts it. */
    DEAF,
    /** It could be heard, but would get nothing of what is replicated; see {@link Endpoint}. */
    UNPREPARED
  }

  /** Whether it has a Pound that is deaf. */
  public boolean isDeaf() {
    return problems.containsValue(Problem.DEAF);
  }

  /** The same of a host that cannot have the address. */
  public FarmHealth withoutAddress() {
    return without(ADDRESS);
  }

  /** The same of a host that is out of service. */
  public FarmHealth outOfService() {
    return without(SERVICE);
  }

  /** The same of a host that could not serve something else than a farm. */
  public FarmHealth lacking(String what) {
    return without(LACKS + what);
  }

  private FarmHealth without(String what) {
    SortedMap<String, Problem> more = new TreeMap<>(problems);
    more.put(what, Problem.AWAY);
    return new FarmHealth(more);
  }

  /** Whether an operator has taken that host out of service. */
  boolean isOutOfService() {
    return problems.containsKey(SERVICE);
  }

  /** Whether it is the better one to lead. */
  boolean isBetterThan(FarmHealth other) {
    return servesMoreThan(other)
        || away().equals(other.away()) && isLess(problems.keySet(), other.problems.keySet());
  }

  /** Whether it has all Pounds that the other has, and at least one more; deaf ones serve. */
  boolean servesMoreThan(FarmHealth other) {
    return isLess(away(), other.away());
  }

  private Set<String> away() {
    Set<String> away = new TreeSet<>(problems.keySet());
    away.removeIf(farm -> problems.get(farm) != Problem.AWAY);
    return away;
  }

  private static boolean isLess(Set<String> some, Set<String> others) {
    return some.size() < others.size() && others.containsAll(some);
  }

  @Override
  public String toString() {
    return problems.isEmpty()
        ? "every Pound is heard"
        : problems.entrySet().stream()
            .map(each -> text(each.getKey(), each.getValue()))
            .collect(Collectors.joining("; "));
  }

  private static String text(String farm, Problem why) {
    if (farm.equals(ADDRESS)) {
      return "keepalived would rather not have the address here";
    }
    if (farm.startsWith(LACKS)) {
      return farm.substring(LACKS.length()) + " could not go live";
    }
    if (farm.equals(SERVICE)) {
      return "this host is out of service";
    }
    return "the Pound of "
        + farm
        + switch (why) {
          case AWAY -> " is not in reach";
          case DEAF -> " is deaf";
          case UNPREPARED -> " would refuse what is replicated";
        };
  }

  /** Of how many farms that is so. */
  int count(Problem why) {
    return Collections.frequency(problems.values(), why);
  }

  /** The farms whose Pounds are deaf, for people. */
  public String deafFarms() {
    return farms(Problem.DEAF);
  }

  /** The farms whose Pounds would get nothing of what is replicated, for people. */
  String unpreparedFarms() {
    return farms(Problem.UNPREPARED);
  }

  private String farms(Problem why) {
    return String.join(
        ", ",
        problems.entrySet().stream()
            .filter(farm -> farm.getValue() == why)
            .map(java.util.Map.Entry::getKey)
            .toList());
  }
}
