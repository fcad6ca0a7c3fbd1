package io.ssyncd.node;

import java.time.Duration;
import java.util.Locale;

/**
 * Describes whether a member could take over one replicated resource now, such as a farm, the
 * nftables maps, a file set or a dataset. A member is ready if a failover to it would move no
 * client to another backend and would be delayed by at most {@link #MAX_DELAY}. A member whose
 * state is unknown is not ready.
 *
 * @param impact the harm that a failover to this member would cause
 * @param reason a sentence fragment for operators, such as "the map inet shop clients is missing";
 *     empty if ready. The reason is sent to all members and shown on the status page, so it must
 *     contain no client data and no secret.
 * @param backlog the number of records that remain to be written; 0 if there are none or the
 *     resource has no records
 * @param estimate the estimated time to write the backlog
 * @param deliberate whether the operator's configuration causes the impact on purpose. A deliberate
 *     impact is displayed, but affects neither exit codes nor the choice of leader.
 */
public record Readiness(
    Impact impact, String reason, long backlog, Duration estimate, boolean deliberate) {

  /** The longest failover delay with which a member still counts as ready. */
  public static final Duration MAX_DELAY = Duration.ofSeconds(1);

  /** The readiness of a member to which a failover would cause no loss and no delay. */
  public static final Readiness READY = new Readiness(Impact.NONE, "", 0, Duration.ZERO, false);

  /** A member's readiness for a failover, as shown to operators. */
  public enum State {
    READY,
    CATCHING_UP,
    NOT_READY;

    /** Returns the name in JSON and metrics, such as {@code catching-up}. */
    public String jsonName() {
      return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
  }

  /**
   * The harm that a failover to a member would cause, in increasing order of severity. Later
   * releases may add constants, so a {@code switch} needs a {@code default}.
   */
  public enum Impact {
    /** A failover would lose nothing and would not be delayed. */
    NONE,
    /**
     * A failover would be delayed until pending records are written. That backlog shrinks without
     * an operator's action.
     */
    DELAY,
    /**
     * After a failover, clients would be served, but some would lose their sticky backend, or files
     * or datasets would be out of date.
     */
    STATE_LOST,
    /**
     * After a failover, clients would be served, but their new sessions would not be replicated.
     */
    NOT_REPLICATED,
    /** After a failover, clients would not be served. */
    OUTAGE;

    /** Returns the name in JSON, such as {@code state-lost}. */
    public String jsonName() {
      return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
  }

  /**
   * Creates the readiness of a member that is still writing pending records, which would delay a
   * failover; see {@link Impact#DELAY}.
   */
  public static Readiness catchingUp(String reason, long backlog, Duration estimate) {
    return new Readiness(Impact.DELAY, reason, backlog, estimate, false);
  }

  /**
   * Creates the readiness of a member on which clients would lose their sticky backend or see
   * outdated data after a failover; see {@link Impact#STATE_LOST}.
   */
  public static Readiness notReady(String reason) {
    return of(Impact.STATE_LOST, reason);
  }

  /**
   * Creates the readiness of a member that would serve clients but not replicate their new
   * sessions; see {@link Impact#NOT_REPLICATED}.
   */
  public static Readiness notReplicating(String reason) {
    return of(Impact.NOT_REPLICATED, reason);
  }

  /**
   * Creates the readiness of a member that could not serve clients after a failover; see {@link
   * Impact#OUTAGE}.
   */
  public static Readiness unavailable(String reason) {
    return of(Impact.OUTAGE, reason);
  }

  /**
   * Creates the readiness of a member with a fault that would have the given impact on a failover.
   * The result has no backlog, and is not marked as a deliberate limitation.
   */
  public static Readiness of(Impact impact, String reason) {
    return new Readiness(impact, reason, 0, Duration.ZERO, /* deliberate= */ false);
  }

  /**
   * Returns a copy that reports the failover impact as a limitation that the operator configured on
   * purpose, and not as a fault.
   */
  public Readiness markedAsIntentional() {
    return new Readiness(impact, reason, backlog, estimate, impact != Impact.NONE);
  }

  /**
   * Returns the summary that operators see: ready if a failover would do no harm, catching up if it
   * would only be delayed, and not ready otherwise.
   */
  public State state() {
    return switch (impact) {
      case NONE -> State.READY;
      case DELAY -> State.CATCHING_UP;
      case STATE_LOST, NOT_REPLICATED, OUTAGE -> State.NOT_READY;
    };
  }

  /**
   * Returns whether a failover would cause a delay, a loss or an outage that the operator did not
   * configure deliberately.
   */
  public boolean isProblem() {
    return impact != Impact.NONE && !deliberate;
  }

  /**
   * Returns the worse of this readiness and {@code other}. A fault is always worse than a
   * limitation that the operator configured on purpose. Between two faults or two limitations, the
   * more severe failover impact is worse. Returns this object in a tie.
   */
  public Readiness worseOf(Readiness other) {
    if (isProblem() != other.isProblem()) {
      return isProblem() ? this : other;
    }
    return other.impact.compareTo(impact) > 0 ? other : this;
  }

  /**
   * Returns a text for operators that explains why the member is not ready for a failover. The text
   * includes the number of records that remain to be written, if there are any.
   */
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
