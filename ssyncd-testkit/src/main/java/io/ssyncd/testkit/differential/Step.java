package io.ssyncd.testkit.differential;

/**
 * One event of a scenario. In active-active mode, the leader stands for the VIP's holder. {@code
 * toString} is its line in the history of a failed round.
 */
sealed interface Step {
  /** All clients return. New clients log in, and some others log in again on another server. */
  record Traffic(long seed) implements Step {}

  /**
   * Reloads or restarts one HAProxy with its current configuration.
   *
   * @param offset 0 for the balancer that holds the VIP, or 1 or 2 for a standby
   */
  record Reload(int offset, boolean restart, boolean underTraffic) implements Step {}

  /**
   * Installs a new configuration on one balancer.
   *
   * @param balancer counted from the balancer that held the VIP when the round began
   */
  record Deploy(
      int balancer,
      Deployment.Change change,
      Deployment deployment,
      boolean restart,
      boolean underTraffic)
      implements Step {
    @Override
    public String toString() {
      return "Deploy[balancer=%d, change=%s, restart=%s, underTraffic=%s]"
          .formatted(balancer, change, restart, underTraffic);
    }
  }

  /** DNS starts to return the machines of the deployment. */
  record DnsChange(Deployment deployment) implements Step {}

  /** A machine fails or recovers, as seen from all balancers. */
  record Outage(int machine, boolean down) implements Step {}

  /** The operator bans some clients and unbans others, with {@code set table}. */
  record SetEntries(long seed) implements Step {}

  /** The operator unbans some clients with {@code clear table TABLE key KEY}. */
  record ClearEntries(long seed, boolean onEveryMember) implements Step {}

  /** The operator clears the sticky tables, and all clients log in again. */
  record ClearSessions(long seed) implements Step {}

  /** The operator purges some sticky clients while they send requests. Active-active only. */
  record Purge(long seed) implements Step {}

  /** Clients log in on all balancers at once, each time on another server. Active-active only. */
  record Conflict(long seed) implements Step {}

  /** A machine fails right after clients have logged in on it, and recovers. Active-active only. */
  record ShortOutage(int machine, long seed) implements Step {}

  /** The operator bans and unbans the clients of {@link Bans}. */
  record ChangeBans(long seed) implements Step {}

  /** As {@link ChangeBans}, while new keys overflow another table. */
  record Flood(long seed) implements Step {}

  /**
   * The witness and one daemon fail, so that two balancers reach each other without a quorum. New
   * clients arrive and bans change, and then the quorum returns.
   *
   * @param offset 0 if the leader's daemon fails, or 1 or 2 for a follower's
   * @param kill whether that daemon dies instead of hanging
   */
  record LostQuorum(int offset, boolean kill, long seed) implements Step {}

  /** Moves the VIP to the standby at the given offset, as {@code ssyncdctl switch} does. */
  record Handover(int offset) implements Step {}

  /** Kills the daemon of the VIP's holder, and also its HAProxy if the whole host fails. */
  record Crash(boolean wholeHost) implements Step {}

  /** Starts the processes that the last crash killed. */
  record Boot() implements Step {}
}
