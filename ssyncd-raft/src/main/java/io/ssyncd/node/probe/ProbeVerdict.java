package io.ssyncd.node.probe;

import io.ssyncd.node.NodeStatus.ProbeStatus.State;
import io.ssyncd.node.probe.ProbeRound.Finding;
import io.ssyncd.node.probe.ProbeRound.Kind;
import java.util.Optional;

/**
 * Turns the findings of consecutive rounds into the state of one probe on this member. It has no
 * clock, thread or I/O.
 *
 * <p>A member that is not ready stays so until it passes again. Otherwise its fault would look like
 * one that all members share as soon as the member that passed crashes.
 *
 * <p>A round passes if any other member gets through. A failure that began on all balancers needs
 * twice as many rounds, because each proxy finds the backends again at another time. A standby also
 * fails if it lacks a listening socket for the VIP and port that the serving balancer has.
 */
final class ProbeVerdict {
  /** Four rounds outlast the 5 s for which a new HAProxy process holds its clients. */
  static final int STANDBY_ROUNDS = 4;

  /** A standby with the same fault must be known before the serving member picks a successor. */
  static final int SERVING_ROUNDS = 6;

  static final int RECOVERY_ROUNDS = 3;

  private State state = State.UNCHECKED;
  private String detail = "no result yet";
  private boolean serving;
  private boolean passedBefore;
  private boolean vipPassedBefore;
  private boolean visibleOnlyOnVip;

  // These count consecutive rounds.
  private int passes;
  private int inconclusive;
  private int failures;
  private int failuresAlone;

  State state() {
    return state;
  }

  String detail() {
    return detail;
  }

  /** Returns whether this member is not ready, but passed the last round. */
  boolean isRecovering() {
    return state == State.NOT_READY && passes > 0;
  }

  boolean failedLastRound() {
    return failures > 0;
  }

  boolean vipPassedBefore() {
    return vipPassedBefore;
  }

  /** Records that some member has passed on the VIP. On some networks, no prober can reach it. */
  void onVipPassed() {
    vipPassedBefore = true;
  }

  /**
   * Sets whether this member serves in the next round.
   *
   * @return the cause of a fault that this member had on the VIP, and that no probe of a standby
   *     can confirm or clear. The caller must remember it.
   */
  Optional<String> setServing(boolean now) {
    if (now == serving) {
      return Optional.empty();
    }
    serving = now;
    failures = 0;
    failuresAlone = 0;
    if (state != State.NOT_READY || !visibleOnlyOnVip) {
      return Optional.empty();
    }
    String cause = detail;
    set(State.UNCHECKED, "no result yet");
    return Optional.of(cause);
  }

  void update(Finding finding) {
    Kind kind = finding.kind();
    passes = kind == Kind.PASSED ? passes + 1 : 0;
    inconclusive = kind == Kind.NOT_RUN || kind == Kind.CANNOT_BE_PROBED ? inconclusive + 1 : 0;
    if (passes > 0) {
      passedBefore = true;
      failures = 0;
      failuresAlone = 0;
      if (state != State.NOT_READY || passes >= RECOVERY_ROUNDS) {
        set(State.PASSING, "");
      }
    } else if (inconclusive == 0) {
      onFailure(finding);
    } else if (inconclusive >= RECOVERY_ROUNDS || (state == State.UNCHECKED && failures == 0)) {
      failures = 0;
      failuresAlone = 0;
      if (state != State.NOT_READY || kind == Kind.CANNOT_BE_PROBED) {
        set(State.UNCHECKED, finding.cause());
      }
    }
  }

  private void onFailure(Finding finding) {
    boolean onVip = finding.kind() == Kind.FAILED_ALONE_ON_VIP;
    boolean blamed =
        finding.kind() != Kind.FAILED && (!serving || passedBefore) && (!onVip || vipPassedBefore);
    failures++;
    failuresAlone = blamed ? failuresAlone + 1 : 0;
    // After a common outage, each proxy's health checks find the backends at another time.
    boolean afterCommonOutage = failures - failuresAlone > 1;
    int limit = (serving ? SERVING_ROUNDS : STANDBY_ROUNDS) * (afterCommonOutage ? 2 : 1);
    if (state == State.NOT_READY || failuresAlone >= limit) {
      visibleOnlyOnVip = blamed ? onVip : visibleOnlyOnVip;
      set(State.NOT_READY, finding.cause());
    } else if (state == State.FAILING || failures >= SERVING_ROUNDS) {
      set(State.FAILING, finding.cause());
    } else {
      set(State.UNCHECKED, "the last attempt failed: " + finding.cause());
    }
  }

  private void set(State next, String why) {
    state = next;
    detail = why;
    visibleOnlyOnVip &= next == State.NOT_READY;
  }
}
