package io.ssyncd.node.policy;

import io.ssyncd.node.policy.LeadershipPolicy.Rule;
import org.jspecify.annotations.Nullable;

/**
 * What a member must do now, according to {@link LeadershipPolicy}.
 *
 * @param rule the rule that moves leadership or waits to, and otherwise {@code trackRule}
 * @param why the reason for the transfer or the wait, and otherwise {@code trackWhy}
 * @param transferTo the member that must become leader, or null. This member's own name is a
 *     request for leadership.
 * @param track the value for keepalived's track file
 * @param unreplicated whether this member must tell the others that it has sessions that it must
 *     become leader to replicate
 * @param betterLeader the member to which this member would hand over if it led and its problems
 *     persisted; null if it would stay leader
 * @param restoresAtOnce whether this member must write its replica as soon as it has no quorum
 * @param state the state to pass to the next call
 */
public record Decision(
    Rule rule,
    String why,
    @Nullable String transferTo,
    Rule trackRule,
    int track,
    String trackWhy,
    boolean unreplicated,
    @Nullable String betterLeader,
    boolean restoresAtOnce,
    LeadershipPolicy.State state) {

  /** Stands in for the first decision while the daemon is starting. */
  public static final Decision STARTING =
      new Decision(
          Rule.STANDBY,
          "the daemon is starting",
          null,
          Rule.STANDBY,
          0,
          "the daemon is starting",
          false,
          null,
          false,
          LeadershipPolicy.State.INITIAL);
}
