package io.ssyncd.node.members;

import io.ssyncd.log.collect.Lists;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.Readiness;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * A member's problems in the format of ssyncd 1.0.0. Every member status message carries this
 * format in addition to {@link MemberReadiness}, so that a rolling upgrade works.
 *
 * @param problems the problems, keyed by farm name. Problems that concern something else, such as
 *     the VIP, have a key with a slash, which no farm name contains.
 */
public record FarmHealth(SortedMap<String, FarmProblemType> problems) {

  static final String VIP = "the address/";
  private static final String MAINTENANCE = "its service/";
  private static final String OTHER_PREFIX = "/";
  private static final String FARM_PREFIX = "http ";

  public static final FarmHealth GOOD = new FarmHealth(Collections.emptySortedMap());

  public FarmHealth {
    problems = Collections.unmodifiableSortedMap(new TreeMap<>(problems));
  }

  /**
   * The type of a farm's problem. Do not reorder the constants, because their ordinals are sent to
   * other members.
   */
  public enum FarmProblemType {
    /**
     * The proxy is not reachable, or the farm or other resource is unavailable for another reason.
     */
    AWAY,
    /**
     * The proxy accepts the sessions that ssyncd writes to it, but does not report its own session
     * changes.
     */
    DEAF,
    /** The proxy would refuse replicated sessions. */
    UNPREPARED
  }

  /**
   * Converts a member's readiness to the problem list that ssyncd 1.0.0 understands. Details that
   * this format cannot express are dropped.
   */
  public static FarmHealth of(MemberReadiness readiness) {
    SortedMap<String, FarmProblemType> problems = new TreeMap<>();
    readiness
        .without(MemberReadiness.CLUSTER)
        .subjects()
        .forEach(
            (subject, its) -> {
              boolean farm = subject.startsWith(FARM_PREFIX);
              if (its.impact() == Readiness.Impact.OUTAGE && (farm || its.isProblem())) {
                problems.put(toLegacyProblemKey(subject), FarmProblemType.AWAY);
              } else if (farm && its.isProblem() && its.state() == Readiness.State.NOT_READY) {
                boolean sendsNoEvents = its.impact() == Readiness.Impact.NOT_REPLICATED;
                problems.put(
                    toLegacyProblemKey(subject),
                    sendsNoEvents ? FarmProblemType.DEAF : FarmProblemType.UNPREPARED);
              }
            });
    return new FarmHealth(problems);
  }

  private static String toLegacyProblemKey(String resource) {
    return switch (resource) {
      case MemberReadiness.VIP -> VIP;
      case MemberReadiness.MAINTENANCE -> MAINTENANCE;
      default ->
          resource.startsWith(FARM_PREFIX)
              ? resource.substring(FARM_PREFIX.length())
              : OTHER_PREFIX + resource;
    };
  }

  /** Returns the readiness of a 1.0.0 member that reports these problems. */
  MemberReadiness toReadiness() {
    SortedMap<String, Readiness> subjects = new TreeMap<>();
    problems.forEach(
        (name, problem) -> {
          if (name.equals(VIP)) {
            subjects.put(
                MemberReadiness.VIP,
                Readiness.unavailable(
                    "keepalived on this member would not take the VIP in a failover"));
          } else if (name.equals(MAINTENANCE)) {
            subjects.put(
                MemberReadiness.MAINTENANCE,
                Readiness.unavailable("the member is in maintenance mode"));
          } else if (name.startsWith(OTHER_PREFIX)) {
            subjects.put(
                name.substring(OTHER_PREFIX.length()),
                Readiness.unavailable(
                    "the member would be unable to serve this data after a failover"));
          } else {
            subjects.put(FARM_PREFIX + name, toFarmReadiness(problem));
          }
        });
    return MemberReadiness.inferredForLegacyMember(subjects);
  }

  private static Readiness toFarmReadiness(FarmProblemType problem) {
    return switch (problem) {
      case AWAY -> Readiness.unavailable("Pound is not reachable");
      case DEAF -> Readiness.notReplicating("Pound sends no session events");
      case UNPREPARED -> Readiness.notReady("Pound would refuse the replicated sessions");
    };
  }

  public List<String> farmsWithProblem(FarmProblemType problem) {
    return Lists.filter(problems.keySet(), farm -> problems.get(farm) == problem);
  }
}
