package io.ssyncd.node;

import java.time.Duration;
import java.util.Locale;

/**
 * Describes whether a member could take over one replicated subject now, such as a farm, the
 * nftables maps, a file set or a dataset. A member is ready if a failover to it would move no
 * client and would be delayed by at most {@link #MAX_DELAY}. A member whose state is unknown is not
 * ready.
 *
 * @param impact what a failover to this member would cost
 * @param reason a sentence fragment for operators, such as "the map inet shop clients is missing";
 *     empty if ready. The reason is sent to all members and shown on the status page, so it must
 *     contain no client data and no secret.
 * @param backlog the number of records that remain to be written; 0 if there are none or the
 *     subject has no records
 * @param estimate the estimated time to write the backlog
 * @param deliberate whether the operator configured this cost. A deliberate cost is displayed, but
 *     affects neither exit codes nor the choice of leader.
 */
public record Readiness(
    Impact impact, String reason, long backlog, Duration estimate, boolean deliberate) {

  /** The longest delay of a takeover that still counts as ready. */
  public static final Duration MAX_DELAY = Duration.ofSeconds(1);

  /** A failover would lose nothing. */
  public static final Readiness READY = new Readiness(Impact.NONE, "", 0, Duration.ZERO, false);

  /** The three states that operators see. */
  public enum State {
    READY,
    CATCHING_UP,
    NOT_READY;

    /** Returns the name in JSON and metrics, such as {@code catching-up}. */
    public String word() {
      return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
  }

  /** The cost of a failover, in increasing order. A {@code switch} needs a {@code default}. */
  public enum Impact {
    /** Nothing is lost or delayed. */
    NONE,
    /** The takeover waits for a backlog, which shrinks without an operator's action. */
    DELAY,
    /** Clients are served, but some lose their backend, or files or data are out of date. */
    STATE_LOST,
    /** Clients are served, but their new sessions are not replicated. */
    NOT_REPLICATED,
    /** Clients are not served. */
    OUTAGE;

    /** Returns the name in JSON, such as {@code state-lost}. */
    public String word() {
      return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
  }

  /** Reports a backlog that is being worked off; see {@link Impact#DELAY}. */
  public static Readiness catchingUp(String reason, long backlog, Duration estimate) {
    return new Readiness(Impact.DELAY, reason, backlog, estimate, false);
  }

  /** Reports that a failover would move clients or use old data; see {@link Impact#STATE_LOST}. */
  public static Readiness notReady(String reason) {
    return of(Impact.STATE_LOST, reason);
  }

  /** Reports a proxy that serves but sends no events; see {@link Impact#NOT_REPLICATED}. */
  public static Readiness notReplicating(String reason) {
    return of(Impact.NOT_REPLICATED, reason);
  }

  /** Reports that clients would not be served at all; see {@link Impact#OUTAGE}. */
  public static Readiness unavailable(String reason) {
    return of(Impact.OUTAGE, reason);
  }

  /** Returns a readiness that has no backlog and that the operator did not configure. */
  public static Readiness of(Impact impact, String reason) {
    return new Readiness(impact, reason, 0, Duration.ZERO, /* deliberate= */ false);
  }

  /** Returns a copy whose failover cost is marked as intended by the operator's configuration. */
  public Readiness asDeliberate() {
    return new Readiness(impact, reason, backlog, estimate, impact != Impact.NONE);
  }

  /** Returns the state that corresponds to the impact. */
  public State state() {
    return switch (impact) {
      case NONE -> State.READY;
      case DELAY -> State.CATCHING_UP;
      case STATE_LOST, NOT_REPLICATED, OUTAGE -> State.NOT_READY;
    };
  }

  /** Returns whether a failover has a cost that the operator did not configure. */
  public boolean isProblem() {
    return impact != Impact.NONE && !deliberate;
  }

  /**
   * Returns the worse of this readiness and {@code other}. An unintended failover cost is worse
   * than one that the operator configured; otherwise the higher impact is worse. Returns this
   * object in a tie.
   */
  public Readiness worseOf(Readiness other) {
    if (isProblem() != other.isProblem()) {
      return isProblem() ? this : other;
    }
    return other.impact.compareTo(impact) > 0 ? other : this;
  }

  /** Returns the reason, with the size of the backlog if there is one. */
  public String describe() {
    if (backlog == 0) {
      return reason;
    }
    String records = backlog + (backlog == 1 ? " record" : " records");
    return estimate.isZero()
        ? reason + " (" + records + ")"
        : String.format(
            Locale.ROOT,
            "%s (%s to write, which takes about %.1f s)",
            reason,
            records,
            Math.max(0.1, estimate.toMillis() / 1e3));
  }
}
