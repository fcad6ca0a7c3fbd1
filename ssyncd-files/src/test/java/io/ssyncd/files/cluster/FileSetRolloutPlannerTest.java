package io.ssyncd.files.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.FileSetVersion.RolloutState;
import io.ssyncd.files.Hash;
import io.ssyncd.node.ClusterLink;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class FileSetRolloutPlannerTest {
  private static final long VERSION = 7;
  private static final long SECOND = 1_000_000_000L;

  private final Map<String, FileSetMemberState> states = new HashMap<>();
  private final List<String> reloads = new ArrayList<>();
  private final FileSetRolloutPlanner planner =
      new FileSetRolloutPlanner(
          "web",
          FileSetTimings.DEFAULTS,
          (member, set) -> states.get(member.name()),
          (member, version) -> reloads.add(member.name()));

  /** Creates members with the given names. The first member holds the VIP. */
  private static List<ClusterLink.Member> members(String... names) {
    List<ClusterLink.Member> all = new ArrayList<>();
    for (String name : names) {
      all.add(new ClusterLink.Member(name, false, false, true, all.isEmpty()));
    }
    return all;
  }

  private static FileSetVersionHistory versions(RolloutState state, boolean dryRun) {
    FileSetVersion version =
        new FileSetVersion(VERSION, 0, Hash.of(new byte[0]), "lb1", "", 0, state, null);
    return new FileSetVersionHistory(List.of(version), 10, dryRun);
  }

  private static FileSetMemberState state(
      long live, MemberRolloutProgress prepared, MemberRolloutProgress reloaded) {
    return new FileSetMemberState(
        live,
        true,
        null,
        null,
        0,
        prepared,
        reloaded,
        new FileSetSettingsDigest(List.of(), ""),
        "",
        ConflictCopyReport.NONE,
        "",
        null);
  }

  private void setStagingProgress(
      String member, MemberRolloutProgress.StepState state, String why) {
    states.put(
        member,
        state(0, new MemberRolloutProgress(VERSION, state, 0, why), MemberRolloutProgress.NONE));
  }

  private void setReloadProgress(String member, MemberRolloutProgress reloaded) {
    states.put(member, state(VERSION, MemberRolloutProgress.ofCompletedStep(VERSION), reloaded));
  }

  private static FileSetLogEntry stateChangeEntry(RolloutState to, String why) {
    return new FileSetLogEntry.SetRolloutState("web", VERSION, to, why);
  }

  @Test
  void activatesVersionOnlyAfterAllParticipatingMembersHaveStagedIt() {
    FileSetVersionHistory staged = versions(RolloutState.STAGED, false);
    setStagingProgress("lb1", MemberRolloutProgress.StepState.READY, "");
    setStagingProgress("lb2", MemberRolloutProgress.StepState.WORKING, "");
    assertThat(planner.decideNextRolloutStep(staged, members("lb1", "lb2"), 0)).isNull();
    assertThat(planner.decideNextRolloutStep(staged, members("lb1", "lb2", "lb3"), SECOND))
        .isNull();
    setStagingProgress("lb2", MemberRolloutProgress.StepState.READY, "");
    assertThat(planner.decideNextRolloutStep(staged, members("lb1", "lb2", "lb3"), SECOND))
        .isNull();
    assertThat(planner.decideNextRolloutStep(staged, members("lb1", "lb2"), SECOND))
        .isEqualTo(stateChangeEntry(RolloutState.LIVE, ""));
    assertThat(
            planner.decideNextRolloutStep(
                versions(RolloutState.STAGED, true), members("lb1", "lb2"), SECOND))
        .as("a dry run")
        .isEqualTo(stateChangeEntry(RolloutState.DROPPED, ""));
  }

  @Test
  void abortsRolloutWhenAnyMemberRejectsStagedVersion() {
    setStagingProgress("lb1", MemberRolloutProgress.StepState.READY, "");
    setStagingProgress("lb2", MemberRolloutProgress.StepState.REFUSED, "line 3 is bad");
    assertThat(
            planner.decideNextRolloutStep(
                versions(RolloutState.STAGED, false), members("lb1", "lb2"), 0))
        .isEqualTo(stateChangeEntry(RolloutState.DROPPED, "lb2: line 3 is bad"));
  }

  @Test
  void abortsRolloutAndReportsWhichMemberTimedOut() {
    FileSetVersionHistory staged = versions(RolloutState.STAGED, false);
    setStagingProgress("lb1", MemberRolloutProgress.StepState.READY, "");
    setStagingProgress("lb2", MemberRolloutProgress.StepState.WORKING, "the disk is full");
    assertThat(planner.decideNextRolloutStep(staged, members("lb1", "lb2"), 0)).isNull();
    assertThat(planner.decideNextRolloutStep(staged, members("lb1", "lb2"), 59 * SECOND)).isNull();
    assertThat(planner.decideNextRolloutStep(staged, members("lb1", "lb2"), 60 * SECOND))
        .isEqualTo(
            stateChangeEntry(
                RolloutState.DROPPED,
                "the version was not fetched and checked within 60 s by lb2 (the disk is full)"));
  }

  @Test
  void waitsForMemberWhileItsFetchMakesProgress() {
    FileSetVersionHistory staged = versions(RolloutState.STAGED, false);
    setStagingProgress("lb1", MemberRolloutProgress.StepState.READY, "");
    for (int done = 0; done < 5; done++) {
      states.put(
          "lb2",
          state(
              0,
              MemberRolloutProgress.ofRunningStep(VERSION, done, ""),
              MemberRolloutProgress.NONE));
      assertThat(planner.decideNextRolloutStep(staged, members("lb1", "lb2"), done * 50 * SECOND))
          .isNull();
    }
    assertThat(planner.decideNextRolloutStep(staged, members("lb1", "lb2"), 260 * SECOND))
        .isEqualTo(
            stateChangeEntry(
                RolloutState.DROPPED,
                "the version was not fetched and checked within 60 s by lb2"));
  }

  @Test
  void reloadsMembersOneAtATimeWithVipHolderLast() {
    FileSetVersionHistory live = versions(RolloutState.LIVE, false);
    List<ClusterLink.Member> all = members("lb1", "lb2", "lb3");
    for (String member : List.of("lb1", "lb2", "lb3")) {
      setReloadProgress(member, MemberRolloutProgress.NONE);
    }
    for (String next : List.of("lb2", "lb3", "lb1")) {
      assertThat(planner.decideNextRolloutStep(live, all, 0)).isNull();
      setReloadProgress(next, MemberRolloutProgress.ofRunningStep(VERSION, 0, ""));
      assertThat(planner.decideNextRolloutStep(live, all, 0)).isNull();
      assertThat(reloads).as("it alone is asked").containsExactly(next, next);
      reloads.clear();
      setReloadProgress(next, MemberRolloutProgress.ofCompletedStep(VERSION));
    }
    assertThat(planner.decideNextRolloutStep(live, all, 0))
        .isEqualTo(stateChangeEntry(RolloutState.PROVEN, ""));
    assertThat(reloads).isEmpty();
  }

  @Test
  void failedOrHungReloadRollsBackBeforeVipHolderReloads() {
    FileSetVersionHistory live = versions(RolloutState.LIVE, false);
    setReloadProgress("lb1", MemberRolloutProgress.NONE);
    setReloadProgress("lb2", MemberRolloutProgress.ofRefusedStep(VERSION, "it does not start"));
    assertThat(planner.decideNextRolloutStep(live, members("lb1", "lb2"), 0))
        .isEqualTo(stateChangeEntry(RolloutState.BACK, "lb2: it does not start"));
    assertThat(reloads).isEmpty();

    setReloadProgress("lb2", MemberRolloutProgress.ofRunningStep(VERSION, 0, ""));
    assertThat(planner.decideNextRolloutStep(live, members("lb1", "lb2"), SECOND)).isNull();
    assertThat(planner.decideNextRolloutStep(live, members("lb1", "lb2"), 121 * SECOND))
        .isEqualTo(
            stateChangeEntry(RolloutState.BACK, "lb2 did not reload its service within 120 s"));
  }

  @Test
  void rejectionByLaggingMemberDoesNotCauseRollback() {
    FileSetVersionHistory live = versions(RolloutState.LIVE, false);
    setReloadProgress("lb1", MemberRolloutProgress.ofCompletedStep(VERSION));
    setStagingProgress("lb2", MemberRolloutProgress.StepState.WORKING, "");
    assertThat(planner.decideNextRolloutStep(live, members("lb1", "lb2"), 0))
        .as("it catches up")
        .isNull();
    setStagingProgress("lb2", MemberRolloutProgress.StepState.REFUSED, "no such user");
    assertThat(planner.decideNextRolloutStep(live, members("lb1", "lb2"), 0))
        .isEqualTo(stateChangeEntry(RolloutState.PROVEN, ""));
  }

  /**
   * A member can fail to apply a version because of a full disk or an immutable file. Without a
   * rollback, members would run different versions.
   */
  @Test
  void rollsBackWhenMemberCannotApplyStagedVersion() {
    MemberRolloutProgress failed = MemberRolloutProgress.ofRefusedStep(VERSION, "not permitted");
    setReloadProgress("lb1", MemberRolloutProgress.NONE);
    states.put("lb2", state(0, MemberRolloutProgress.NONE, failed));
    assertThat(
            planner.decideNextRolloutStep(
                versions(RolloutState.LIVE, false), members("lb1", "lb2"), 0))
        .isEqualTo(stateChangeEntry(RolloutState.BACK, "lb2: not permitted"));
  }

  @Test
  void plansNoRolloutStepWhenThereAreNoMembersOrNoVersions() {
    assertThat(planner.decideNextRolloutStep(versions(RolloutState.LIVE, false), List.of(), 0))
        .isNull();
    assertThat(planner.decideNextRolloutStep(versions(RolloutState.STAGED, false), List.of(), 0))
        .isNull();
    assertThat(planner.decideNextRolloutStep(FileSetVersionHistory.NONE, members("lb1"), 0))
        .isNull();
  }
}
