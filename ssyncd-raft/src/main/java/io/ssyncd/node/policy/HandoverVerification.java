package io.ssyncd.node.policy;

import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a member that has just become the leader serves clients. It has no clock and does
 * no I/O. Times are in milliseconds. Not thread-safe.
 *
 * <p>The handover passes when the successor alone holds the VIP, and each probe has passed since
 * then. Waiting costs nothing while clients are served, so a slow keepalived gets the whole time
 * limit. Once clients are not served, the handover fails after the short interruption limit.
 *
 * <p>If a provider's API moves the VIP, the move may take the time limit of a call, and the
 * provider's network gets five more seconds. The move must succeed and the probes must pass. A
 * rollback needs no move if the address has never left.
 */
public final class HandoverVerification {
  private static final long NEVER = Long.MAX_VALUE;

  /** A provider's routers can lag behind the response of its API. */
  private static final long ROUTING_DELAY = 5_000;

  /**
   * What the verifying member sees at one moment.
   *
   * @param leader null during an election
   * @param holders the members that hold the VIP
   * @param promoted whether the successor has restored its records
   */
  public record View(@Nullable String leader, Set<String> holders, boolean promoted) {}

  /**
   * @param cause why the handover failed; null if it passed
   */
  public record Verdict(@Nullable String cause) {}

  private final PolicySettings settings;
  private final String predecessor;
  private final String successor;
  private final Set<String> probes;
  private final long maxInterruption;
  private final long start;
  private final Set<String> passed = new HashSet<>();
  private final TreeMap<String, String> failures = new TreeMap<>();
  private long settledSince = NEVER;
  private long servedAt;
  private boolean probing;
  private long moveLimit;
  private boolean needsMove = true;
  private boolean moving;
  private String moveFailure = "";

  /**
   * @param probes the names of the probes that passed on the VIP before the handover
   * @param now when the successor was elected
   */
  public HandoverVerification(
      PolicySettings settings,
      String predecessor,
      String successor,
      Set<String> probes,
      long maxInterruption,
      long now) {
    this.settings = settings;
    this.predecessor = predecessor;
    this.successor = successor;
    this.probes = probes;
    this.maxInterruption = maxInterruption;
    this.start = now;
    this.servedAt = now;
    this.probing = !probes.isEmpty();
  }

  /**
   * Records one run of all probes. Rounds overlap, and may end in any order.
   *
   * @param failed the cause for each probe that failed
   */
  public void onProbeRound(long sentAt, Map<String, String> failed, long now) {
    probing = true;
    if (failed.isEmpty()) {
      servedAt = now;
      failures.clear();
    }
    failures.putAll(failed);
    if (sentAt >= settledSince) {
      probes.stream().filter(probe -> !failed.containsKey(probe)).forEach(passed::add);
    }
  }

  /** Records a round that could not be sent, for example because the prober holds the VIP. */
  public void onProbesNotRun() {
    probing = false;
  }

  /**
   * Records how the successor's script moves a floating IP.
   *
   * @param limit the time limit of one call; 0 if there is no script
   * @param pending whether the move has neither succeeded nor failed yet
   * @param failure why its calls fail; empty if they do not
   */
  public void onMove(long limit, boolean pending, String failure) {
    moveLimit = limit;
    moving = pending;
    moveFailure = failure;
  }

  /** Records that the floating IP probably still leads to the successor, as in a rollback. */
  public void excuseMove() {
    needsMove = false;
  }

  /** Returns the verdict, or null while it is open. */
  public @Nullable Verdict decide(View view, long now) {
    Set<String> holders = view.holders();
    boolean holds = holders.contains(successor);
    if (!holds || holders.size() > 1) {
      settledSince = NEVER;
      passed.clear();
    } else {
      settledSince = Math.min(settledSince, now);
    }
    // At the deadline, a leader takes the VIP even if its promotion is unfinished.
    boolean due = view.promoted() || now - start >= settings.deadline();
    boolean responsible = holds || (due && !holders.contains(predecessor));
    if (!responsible || (holds && moving) || (!probing && !holders.isEmpty())) {
      servedAt = now;
    }
    if (view.leader() != null && !view.leader().equals(successor)) {
      return new Verdict(
          (holds ? "" : describeVip(holders) + ", and ") + "leadership moved to " + view.leader());
    }
    if (needsMove && settledSince != NEVER && !moveFailure.isEmpty()) {
      return new Verdict(describeFailure(view));
    }
    boolean confirmed = passed.containsAll(probes) && !(needsMove && moving);
    if (view.leader() != null && due && settledSince != NEVER && confirmed) {
      return new Verdict(null);
    }
    long limit = maxInterruption + (moveLimit > 0 ? ROUTING_DELAY : 0);
    // Without a reported failure, the prober may only be slow.
    boolean interrupted = now - servedAt >= limit && (holders.isEmpty() || !failures.isEmpty());
    boolean late = now - start >= settings.deadline() + settings.holdDown() + moveLimit + limit;
    return interrupted || late ? new Verdict(describeFailure(view)) : null;
  }

  private String describeFailure(View view) {
    if (settledSince == NEVER) {
      return describeVip(view.holders());
    }
    if (moving || !moveFailure.isEmpty()) {
      return successor
          + " could not move the floating IP"
          + (moving ? " in time" : " (" + moveFailure + ")");
    }
    for (Map.Entry<String, String> failure : failures.entrySet()) {
      if (!passed.contains(failure.getKey())) {
        return "probe " + failure.getKey() + " failed on the VIP (" + failure.getValue() + ")";
      }
    }
    return passed.containsAll(probes)
        ? successor + " did not finish taking over"
        : "no other member could probe the VIP";
  }

  private String describeVip(Set<String> holders) {
    String names = String.join(" and ", holders.stream().sorted().toList());
    if (holders.contains(successor)) {
      return names + " hold the VIP at the same time";
    }
    return successor + " did not take the VIP" + (holders.isEmpty() ? "" : " from " + names);
  }
}
