package io.ssyncd.node;

import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Describes whether one member could take over after a failover, separately for each checked item,
 * such as a farm, a dataset or the VIP.
 *
 * @param subjects the readiness of each item. A key is {@code http FARM}, a record kind such as
 *     {@code nft}, a resource of a {@link ClusterService}, or one of this class's constants.
 */
public record MemberReadiness(SortedMap<String, Readiness> subjects) {

  /**
   * The key in {@link #subjects} that reports whether keepalived would assign the VIP to this
   * member after a failover.
   *
   * @hidden
   */
  public static final String VIP = "vip";

  /**
   * The key in {@link #subjects} that is present only while the daemon cannot run its normal
   * readiness checks, because it is starting, delayed or stuck.
   *
   * @hidden
   */
  public static final String DAEMON = "daemon";

  /**
   * The key in {@link #subjects} that is present while the member is in maintenance mode.
   *
   * @hidden
   */
  public static final String MAINTENANCE = "maintenance";

  /**
   * The key in {@link #subjects} that is present after a planned handover to the member failed its
   * verification, until a later one passes.
   *
   * @hidden
   */
  public static final String HANDOVER = "handover";

  /**
   * The key in {@link #subjects} for cluster faults that only this member can detect, such as a
   * broken connection to another member. Changing the leader would not fix these faults, so they do
   * not affect the choice of leader.
   *
   * @hidden
   */
  public static final String CLUSTER = "cluster";

  /**
   * The key in {@link #subjects} that is present while the member's replica differs from the
   * majority's, or its disk is full.
   *
   * @hidden
   */
  public static final String REPLICA = "replica";

  /**
   * @hidden
   */
  public MemberReadiness {
    subjects = Collections.unmodifiableSortedMap(new TreeMap<>(subjects));
  }

  /**
   * Creates a member's readiness from the readiness that it reports for each resource.
   *
   * @hidden
   */
  public static MemberReadiness of(Map<String, Readiness> readinessByResource) {
    return new MemberReadiness(new TreeMap<>(readinessByResource));
  }

  /**
   * Returns the readiness for one resource, such as a farm. A resource that the member does not
   * list counts as ready.
   */
  public Readiness readinessFor(String resource) {
    return subjects.getOrDefault(resource, Readiness.READY);
  }

  /**
   * Returns the resources that are not ready for a failover because of a fault. A resource is
   * omitted if the operator deliberately configured it in a way that leaves it unready.
   */
  public SortedMap<String, Readiness> resourcesWithProblems() {
    SortedMap<String, Readiness> problems = new TreeMap<>();
    subjects.forEach(
        (resource, readiness) -> {
          if (readiness.isProblem()) {
            problems.put(resource, readiness);
          }
        });
    return problems;
  }

  /**
   * Returns the worst readiness state among {@link #resourcesWithProblems}. A limitation that the
   * operator configured deliberately does not make the member unready.
   */
  public Readiness.State worstProblemState() {
    return resourcesWithProblems().values().stream()
        .reduce(Readiness.READY, Readiness::worseOf)
        .state();
  }

  /** Returns whether an operator has put the member into maintenance mode. */
  public boolean isInMaintenance() {
    return subjects.containsKey(MAINTENANCE);
  }

  /**
   * Returns a copy in which the named resource has the given readiness.
   *
   * @hidden
   */
  public MemberReadiness with(String resource, Readiness readiness) {
    SortedMap<String, Readiness> changed = new TreeMap<>(subjects);
    changed.put(resource, readiness);
    return new MemberReadiness(changed);
  }

  /**
   * Returns a copy without the readiness of the named resource.
   *
   * @hidden
   */
  public MemberReadiness without(String resource) {
    if (!subjects.containsKey(resource)) {
      return this;
    }
    SortedMap<String, Readiness> changed = new TreeMap<>(subjects);
    changed.remove(resource);
    return new MemberReadiness(changed);
  }

  /**
   * Returns the Pound farms on which a fault has the given impact.
   *
   * @hidden
   */
  public List<String> farmsWithProblem(Readiness.Impact impact) {
    String prefix = "http ";
    return subjects.entrySet().stream()
        .filter(each -> each.getKey().startsWith(prefix))
        .filter(each -> each.getValue().isProblem() && each.getValue().impact() == impact)
        .map(each -> each.getKey().substring(prefix.length()))
        .toList();
  }

  /**
   * Returns a text for operators that lists each resource that is not ready for a failover, with
   * the reason. An example is {@code nft: the map is missing}.
   */
  public String describe() {
    return resourcesWithProblems().entrySet().stream()
        .map(
            problem ->
                (problem.getKey().equals(DAEMON) ? "" : problem.getKey() + ": ")
                    + problem.getValue().describe())
        .collect(Collectors.joining("; "));
  }
}
