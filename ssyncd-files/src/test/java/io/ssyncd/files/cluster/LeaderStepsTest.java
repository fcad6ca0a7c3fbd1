package io.ssyncd.files.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.files.Hash;
import io.ssyncd.files.SetVersion;
import io.ssyncd.files.SetVersion.State;
import io.ssyncd.node.ClusterLink;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class LeaderStepsTest {
  private static final long VERSION = 7;
  private static final long SECOND = 1_000_000_000L;

  private final Map<String, MemberState> states = new HashMap<>();
  private final List<String> reloads = new ArrayList<>();
  private final LeaderSteps steps =
      new LeaderSteps(
          "web",
          Tuning.DEFAULTS,
          (member, set) -> states.get(member.name()),
          (member, version) -> reloads.add(member.name()));

  /** The first of them holds the service address. */
  private static List<ClusterLink.Member> members(String... names) {
    List<ClusterLink.Member> all = new ArrayList<>();
    for (String name : names) {
      all.add(new ClusterLink.Member(name, false, false, true, all.isEmpty()));
    }
    return all;
  }

  private static Versions versions(State state, boolean dryRun) {
    SetVersion version =
        new SetVersion(VERSION, 0, Hash.of(new byte[0]), "lb1", "", 0, state, null);
    return new Versions(List.of(version), 10, dryRun);
  }

  private static MemberState state(long live, Progress prepared, Progress reloaded) {
    return new MemberState(
        live,
        true,
        null,
        null,
        0,
        prepared,
        reloaded,
        new Setup(List.of(), ""),
        "",
        DisplacedReport.NONE,
        "");
  }

  private void prepared(String member, Progress.State state, String why) {
    states.put(member, state(0, new Progress(VERSION, state, 0, why), Progress.NONE));
  }

  private void live(String member, Progress reloaded) {
    states.put(member, state(VERSION, Progress.ready(VERSION), reloaded));
  }

  private static Step move(State to, String why) {
    return new Step.Move("web", VERSION, to, why);
  }

  @Test
  void allThatArePresentHaveToBeReady() {
    Versions staged = versions(State.STAGED, false);
    prepared("lb1", Progress.State.READY, "");
    prepared("lb2", Progress.State.WORKING, "");
    assertThat(steps.next(staged, members("lb1", "lb2"), 0)).isNull();
    assertThat(steps.next(staged, members("lb1", "lb2", "lb3"), SECOND)).isNull();
    prepared("lb2", Progress.State.READY, "");
    assertThat(steps.next(staged, members("lb1", "lb2", "lb3"), SECOND)).isNull();
    assertThat(steps.next(staged, members("lb1", "lb2"), SECOND)).isEqualTo(move(State.LIVE, ""));
    assertThat(steps.next(versions(State.STAGED, true), members("lb1", "lb2"), SECOND))
        .as("a dry run")
        .isEqualTo(move(State.DROPPED, ""));
  }

  @Test
  void oneRefusalDropsItWithItsWords() {
    prepared("lb1", Progress.State.READY, "");
    prepared("lb2", Progress.State.REFUSED, "line 3 is bad");
    assertThat(steps.next(versions(State.STAGED, false), members("lb1", "lb2"), 0))
        .isEqualTo(move(State.DROPPED, "lb2: line 3 is bad"));
  }

  @Test
  void whoIsNotReadyInTimeIsNamed() {
    Versions staged = versions(State.STAGED, false);
    prepared("lb1", Progress.State.READY, "");
    prepared("lb2", Progress.State.WORKING, "the disk is full");
    assertThat(steps.next(staged, members("lb1", "lb2"), 0)).isNull();
    assertThat(steps.next(staged, members("lb1", "lb2"), 59 * SECOND)).isNull();
    assertThat(steps.next(staged, members("lb1", "lb2"), 60 * SECOND))
        .isEqualTo(
            move(
                State.DROPPED,
                "the version was not fetched and checked within 60 s by lb2 (the disk is full)"));
  }

  @Test
  void whoStillFetchesIsWaitedFor() {
    Versions staged = versions(State.STAGED, false);
    prepared("lb1", Progress.State.READY, "");
    for (int done = 0; done < 5; done++) {
      states.put("lb2", state(0, Progress.working(VERSION, done, ""), Progress.NONE));
      assertThat(steps.next(staged, members("lb1", "lb2"), done * 50 * SECOND)).isNull();
    }
    assertThat(steps.next(staged, members("lb1", "lb2"), 260 * SECOND))
        .isEqualTo(
            move(State.DROPPED, "the version was not fetched and checked within 60 s by lb2"));
  }

  @Test
  void membersReloadInTurnAndWhoCarriesTrafficIsTheLast() {
    Versions live = versions(State.LIVE, false);
    List<ClusterLink.Member> all = members("lb1", "lb2", "lb3");
    for (String member : List.of("lb1", "lb2", "lb3")) {
      live(member, Progress.NONE);
    }
    for (String next : List.of("lb2", "lb3", "lb1")) {
      assertThat(steps.next(live, all, 0)).isNull();
      live(next, Progress.working(VERSION, 0, ""));
      assertThat(steps.next(live, all, 0)).isNull();
      assertThat(reloads).as("it alone is asked").containsExactly(next, next);
      reloads.clear();
      live(next, Progress.ready(VERSION));
    }
    assertThat(steps.next(live, all, 0)).isEqualTo(move(State.PROVEN, ""));
    assertThat(reloads).isEmpty();
  }

  @Test
  void aReloadThatFailsOrHangsTakesItBackBeforeTrafficMeetsIt() {
    Versions live = versions(State.LIVE, false);
    live("lb1", Progress.NONE);
    live("lb2", Progress.refused(VERSION, "it does not start"));
    assertThat(steps.next(live, members("lb1", "lb2"), 0))
        .isEqualTo(move(State.BACK, "lb2: it does not start"));
    assertThat(reloads).isEmpty();

    live("lb2", Progress.working(VERSION, 0, ""));
    assertThat(steps.next(live, members("lb1", "lb2"), SECOND)).isNull();
    assertThat(steps.next(live, members("lb1", "lb2"), 121 * SECOND))
        .isEqualTo(move(State.BACK, "lb2 did not reload its service within 120 s"));
  }

  @Test
  void whoWasAwayWhenItWasCheckedHasNoSay() {
    Versions live = versions(State.LIVE, false);
    live("lb1", Progress.ready(VERSION));
    prepared("lb2", Progress.State.WORKING, "");
    assertThat(steps.next(live, members("lb1", "lb2"), 0)).as("it catches up").isNull();
    prepared("lb2", Progress.State.REFUSED, "no such user");
    assertThat(steps.next(live, members("lb1", "lb2"), 0)).isEqualTo(move(State.PROVEN, ""));
  }

  /** Its disk is full, or a file cannot be changed: else two versions would be live. */
  @Test
  void whoHasAgreedAndCannotSwitchTakesItBack() {
    Progress failed = Progress.refused(VERSION, "not permitted");
    live("lb1", Progress.NONE);
    states.put("lb2", state(0, Progress.NONE, failed));
    assertThat(steps.next(versions(State.LIVE, false), members("lb1", "lb2"), 0))
        .isEqualTo(move(State.BACK, "lb2: not permitted"));
  }

  @Test
  void withoutAnyMemberItWaits() {
    assertThat(steps.next(versions(State.LIVE, false), List.of(), 0)).isNull();
    assertThat(steps.next(versions(State.STAGED, false), List.of(), 0)).isNull();
    assertThat(steps.next(Versions.NONE, members("lb1"), 0)).isNull();
  }
}
