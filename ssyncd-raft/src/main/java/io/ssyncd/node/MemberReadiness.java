package io.ssyncd.node;

import java.util.Collections;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * What a failover to one member would cost now, for each subject that the member replicates.
 *
 * @param subjects the readiness by subject: {@code http FARM}, a kind such as {@code nft}, a
 *     subject of a {@link ClusterService}, or one of this class's constants
 * @param reported false for a member of release 1.0.0 or earlier. Such a member reports only dead,
 *     deaf and misconfigured proxies, datasets that cannot go live, and a refused VIP.
 */
public record MemberReadiness(SortedMap<String, Readiness> subjects, boolean reported) {

  /** Whether keepalived would give the VIP to the member. */
  public static final String VIP = "vip";

  /** Present while the daemon cannot tell its readiness, because it is starting, late or stuck. */
  public static final String DAEMON = "daemon";

  /** Present while an operator has taken the member out of service. */
  public static final String MAINTENANCE = "maintenance";

  /**
   * Faults of the cluster that only this member can see, such as a broken link to another member.
   * Another leader would not remove them, so this subject does not affect the choice of leader.
   */
  public static final String CLUSTER = "cluster";

  public MemberReadiness {
    subjects = Collections.unmodifiableSortedMap(new TreeMap<>(subjects));
  }

  /** Returns the readiness of a member that reports these subjects. */
  public static MemberReadiness of(Map<String, Readiness> subjects) {
    return new MemberReadiness(new TreeMap<>(subjects), true);
  }

  /** Returns the readiness that was inferred for a member of release 1.0.0 or earlier. */
  public static MemberReadiness inferred(Map<String, Readiness> subjects) {
    return new MemberReadiness(new TreeMap<>(subjects), /* reported= */ false);
  }

  /** Returns the readiness of one subject. A subject that the member does not list is ready. */
  public Readiness get(String subject) {
    return subjects.getOrDefault(subject, Readiness.READY);
  }

  /** Returns the subjects whose cost the operator did not configure. */
  public SortedMap<String, Readiness> problems() {
    SortedMap<String, Readiness> problems = new TreeMap<>(subjects);
    problems.values().removeIf(readiness -> !readiness.isProblem());
    return problems;
  }

  /** Returns the worst state among the problems. Deliberate costs leave a member ready. */
  public Readiness.State state() {
    return problems().values().stream().reduce(Readiness.READY, Readiness::worse).state();
  }

  /** Returns whether an operator has taken the member out of service. */
  public boolean isOutOfService() {
    return subjects.containsKey(MAINTENANCE);
  }

  /** Returns a copy in which a subject has the given readiness. */
  public MemberReadiness with(String subject, Readiness readiness) {
    SortedMap<String, Readiness> changed = new TreeMap<>(subjects);
    changed.put(subject, readiness);
    return new MemberReadiness(changed, reported);
  }

  /** Returns a copy without a subject. */
  public MemberReadiness without(String subject) {
    SortedMap<String, Readiness> changed = new TreeMap<>(subjects);
    changed.remove(subject);
    return new MemberReadiness(changed, reported);
  }

  /** Describes the problems for operators, such as {@code nft: the map is missing}. */
  public String describe() {
    return problems().entrySet().stream()
        .map(problem -> problem.getKey() + ": " + problem.getValue().describe())
        .collect(Collectors.joining("; "));
  }
}
