package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.override.RuntimeState.Relevance;
import org.jspecify.annotations.Nullable;

/** The override of one {@link ServerSetting}'s key, and whether it applies. Not thread-safe. */
final class OverrideReview {
  /**
   * What the overrides of the key have meant for this server. It outlasts reloads, and ends when
   * the key has no override.
   *
   * @param changeId the override that was reviewed last
   * @param ended whether that override has ended here, which is final
   * @param applied the value of the last override that applied and has not ended, or empty
   * @param anyAddress whether that one had no address. Its reversion must then have none either.
   * @param replaced whether this server's arrival has ended an override. Further ones may come from
   *     the same script as it replaces the server on the other balancers.
   */
  record History(
      long changeId, boolean ended, String applied, boolean anyAddress, boolean replaced) {
    static final History NONE = new History(0, false, "", false, false);

    /**
     * Once the file has taken over an override's value, a rollback of that file must not revive it.
     */
    History afterLoading(String newConfigured) {
      return ended || applied.equals(newConfigured)
          ? new History(changeId, true, "", false, replaced)
          : NONE;
    }

    History endedFor(OverrideRecord override, boolean byReplacement) {
      return new History(override.changeId(), true, "", false, replaced || byReplacement);
    }
  }

  History history = History.NONE;

  // The results of the last review. They are not saved.
  @Nullable OverrideRecord override;
  Relevance relevance = Relevance.CURRENT;

  /** Whether the override is recent, and the last review was its first. */
  private boolean justArrived;

  /** When {@link ServerInstance#REPLACEMENT_GRACE} ends, if it is running. */
  long obsoleteMs = Long.MAX_VALUE;

  /**
   * Returns the end of the grace period, unless another balancer has changed the record by
   * following, which restarts the period.
   */
  long obsoleteMsIfSameAs(@Nullable OverrideRecord found) {
    return found != null && override != null && found.supersededOn().equals(override.supersededOn())
        ? obsoleteMs
        : Long.MAX_VALUE;
  }

  /** Starts a review. The caller then sets the relevance and the history. */
  void begin(@Nullable OverrideRecord found, long nowMs) {
    obsoleteMs = Long.MAX_VALUE;
    override = found;
    justArrived =
        found != null
            && found.changeId() != history.changeId()
            && nowMs - found.changedMs() < ServerInstance.NEXT_SERVER_MS;
  }

  /** Ends the override on this balancer. */
  void end(OverrideRecord ended) {
    history = history.endedFor(ended, /* byReplacement= */ false);
    relevance = Relevance.ENDED;
  }

  /** Returns when the review must be repeated although nothing has changed. */
  long nextMs() {
    return relevance == Relevance.OBSOLETE ? Long.MAX_VALUE : obsoleteMs;
  }

  /** Returns whether an override keeps the setting from its configured value, or is about to. */
  boolean hasOverrideInForce() {
    return relevance == Relevance.DISPLACING
        || (relevance == Relevance.CURRENT && override != null && !override.isReversion());
  }

  /** Implements the condition of {@link ServerSetting#releaseIfReplacedAtOrigin}. */
  boolean stemsFromReplacement(OverrideRecord hold, boolean lastResort, boolean visited) {
    return relevance == Relevance.DISPLACING
        || hold.isReplacedAtOrigin()
        || (ServerInstance.followsAddition(hold)
            && ((justArrived && !visited) || hold.hasEndedAtOrigin()))
        || (lastResort && hold.hasEndedAtOrigin());
  }
}
