package io.ssyncd.node.clock;

import static io.ssyncd.node.NodeState.FOLLOWER;
import static io.ssyncd.node.NodeState.INGESTING;
import static io.ssyncd.node.NodeState.VERIFIED;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.Role;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.log.internal.ClockOffset;
import io.ssyncd.log.internal.LogMember;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.internal.HostClock;
import io.ssyncd.node.members.ClusterMemberView.MemberInfo;
import io.ssyncd.node.members.MemberStatusCodec;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.Scope;
import io.ssyncd.table.state.SessionTable;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** All offsets in this test are relative to the true time. */
class StickTableClockTest {
  private static final long HOUR_MS = 3_600_000;

  private long trueMs = 1_800_000_000_000L;
  private long ownErrorMs;
  private NodeState ownState = FOLLOWER;
  private HostClock host;
  private StickTableClock clock;
  private final SessionTable table = new SessionTable();

  private void startWithError(long errorMs) {
    ownErrorMs = errorMs;
    host = new HostClock(() -> trueMs + ownErrorMs, () -> trueMs * 1_000_000);
    clock = new StickTableClock(host);
  }

  private MemberInfo member(String name, Role role, long errorMs, long published) {
    return member(name, role == Role.LEADER ? INGESTING : FOLLOWER, errorMs, published);
  }

  private MemberInfo member(String name, NodeState phase, long errorMs, long published) {
    Role role = phase == FOLLOWER ? Role.FOLLOWER : Role.LEADER;
    byte[] state = phase.name().getBytes(StandardCharsets.UTF_8);
    ByteBuffer status = ByteBuffer.allocate(64);
    status.put((byte) 1).put((byte) 2).putShort((short) state.length).put(state);
    status.put((byte) 37).putShort((short) 8).putLong(published);
    var offset = new ClockOffset(Duration.ofMillis(errorMs - ownErrorMs), Duration.ofMillis(1));
    return new MemberInfo(
        new LogMember(name, "10.0.0.1:7777", false, true, role, true, offset, null),
        MemberStatusCodec.decode(Arrays.copyOf(status.array(), status.position())));
  }

  /** Returns the error of the stick entries' clock after the given time with these members. */
  private long observe(int seconds, MemberInfo... others) {
    List<MemberInfo> members = new ArrayList<>(List.of(others));
    members.add(member("me", ownState, ownErrorMs, clock.aheadOfWallMs()));
    for (int i = 0; i < 4 * seconds; i++) {
      trueMs += 250;
      boolean unused = clock.update(members, "me");
      clock.onEpochObserved(table.epoch(), "me");
    }
    return host.unsteppedMillis() + clock.aheadMs() - trueMs;
  }

  private void startAndFollow() {
    startWithError(0);
    assertThat(observe(1, member("a", Role.LEADER, 0, 0L))).isZero();
  }

  @ParameterizedTest
  @ValueSource(longs = {HOUR_MS, -HOUR_MS, -48 * HOUR_MS})
  void ignoresTheOwnStepEvenAsTheNextLeader(long stepMs) {
    startAndFollow();
    ownErrorMs = stepMs;

    assertThat(observe(10, member("a", Role.LEADER, 0, 0L))).isZero();
    assertThat(host.unsteppedMillis()).isEqualTo(trueMs);
    assertThat(clock.beginTerm(1)).isZero();
    assertThat(clock.aheadOfWallMs()).isEqualTo(-stepMs);
  }

  @ParameterizedTest
  @ValueSource(longs = {HOUR_MS, -HOUR_MS, 700, -700})
  void ignoresTheLeadersStepBeforeAndAfterItIsPublished(long stepMs) {
    startAndFollow();
    long beforeMs = clock.convertLogTime(trueMs);

    assertThat(observe(1, member("a", Role.LEADER, stepMs, 0L))).isZero();
    assertThat(clock.convertLogTime(trueMs + stepMs)).isBetween(beforeMs, trueMs);
    assertThat(observe(10, member("a", Role.LEADER, stepMs, -stepMs))).isZero();
    assertThat(clock.convertLogTime(trueMs + stepMs)).isEqualTo(trueMs);
  }

  @Test
  void memberThatStartsWithAWrongClockCopiesAnyMemberThatKnowsTheTime() {
    startWithError(HOUR_MS);

    assertThat(observe(1, member("a", Role.FOLLOWER, 0, StickTableClock.UNKNOWN)))
        .isEqualTo(HOUR_MS);
    assertThat(observe(1, member("b", Role.FOLLOWER, 0, 0L))).isZero();
    assertThat(clock.beginTerm(1)).isZero();
  }

  @Test
  void replayDatesAnEntryOfASlowLeaderAfterItsPredecessor() {
    startWithError(0);

    assertThat(clock.convertLogTime(trueMs - 9000)).isEqualTo(trueMs - 9000);
    assertThat(clock.convertLogTime(trueMs - HOUR_MS)).isEqualTo(trueMs - 9000);
  }

  @Test
  void startingMemberDoesNotCopyAnUnpublishedStep() {
    startWithError(0);

    assertThat(observe(1, member("a", Role.LEADER, HOUR_MS, 0L), member("b", Role.FOLLOWER, 0, 0L)))
        .isZero();
  }

  @Test
  void followsAConversionWithinATermAtOnce() {
    startAndFollow();
    ownErrorMs = HOUR_MS;
    observe(10, member("a", Role.LEADER, HOUR_MS, -HOUR_MS));

    assertThat(observe(1, member("a", Role.LEADER, HOUR_MS, 0L))).isEqualTo(HOUR_MS);
  }

  @Test
  void followsALastingDriftOfTheLeader() {
    startAndFollow();

    assertThat(observe(4, member("a", Role.LEADER, 20, 0L))).isEqualTo(20);
  }

  @Test
  void nextLeaderConvertsTheEntriesAfterAllClocksWereStepped() {
    startAndFollow();
    ownErrorMs = HOUR_MS;

    assertThat(observe(10, member("a", Role.LEADER, HOUR_MS, -HOUR_MS))).isZero();
    assertThat(clock.beginTerm(1)).isEqualTo(-HOUR_MS);
  }

  private void beginEpoch() {
    long index = table.appliedIndex() + 1;
    byte[] open = EntryCodec.encode(new Entry.Open("a", new UUID(0, index)));
    var unused = table.apply(index, open);
  }

  private boolean waits() {
    return clock.awaitsConversion(StickTableClock.KIND, table);
  }

  private void applyBatch() {
    var key = new OpaqueKey(new Scope(StickTableClock.KIND, "shop"), Bytes.utf8("client"));
    Mutation put = new Mutation.Put(new OpaqueRecord(key, trueMs, Bytes.utf8("")));
    clock.onEntryApplied(new Entry.Batch("a", table.epoch(), 1, List.of(put)), table);
  }

  @ParameterizedTest
  @CsvSource({"false, 30", "true, 300"})
  void waitsLongerInEachEpochOnceItsConversionHasStarted(boolean started, int seconds) {
    startAndFollow();
    ownErrorMs = HOUR_MS;
    MemberInfo leader = member("a", Role.LEADER, HOUR_MS, -HOUR_MS);

    for (int epoch = 0; epoch < 2; epoch++) {
      beginEpoch();
      observe(1, leader);
      if (started) {
        applyBatch();
      }
      observe(seconds - 2, leader);
      assertThat(waits()).isTrue();
    }
    observe(2, leader);
    assertThat(waits()).isFalse();
  }

  @ParameterizedTest
  @CsvSource({"VERIFIED, 20, true", "VERIFIED, 26, false", "WRITING, 26, true"})
  void repeatedPromotionConvertsUnlessTheVipIsLate(NodeState state, int seconds, boolean converts) {
    startAndFollow();
    ownErrorMs = HOUR_MS;
    ownState = state;
    MemberInfo follower = member("a", Role.FOLLOWER, HOUR_MS, -HOUR_MS);
    observe(1, follower);
    assertThat(clock.differsFromMostWallClocks()).isFalse();
    observe(10, follower);
    assertThat(clock.differsFromMostWallClocks()).isTrue();

    beginEpoch();
    observe(seconds, follower);

    assertThat(clock.beginTerm(table.epoch())).isEqualTo(converts ? -HOUR_MS : 0);
  }

  @Test
  void leaderConvertsByAStepOnlyWhileTheFollowersWait() {
    startAndFollow();
    beginEpoch();
    MemberInfo follower = member("a", Role.FOLLOWER, 0, 0L);
    observe(1, follower);
    ownErrorMs = HOUR_MS;
    observe(1, member("a", Role.FOLLOWER, HOUR_MS, -HOUR_MS));

    assertThat(clock.beginTerm(table.epoch())).isZero();
    assertThat(clock.differsFromMostWallClocks()).isFalse();
    trueMs += 10_000;
    assertThat(clock.differsFromMostWallClocks()).isTrue();
    beginEpoch();
    assertThat(clock.beginTerm(table.epoch())).isEqualTo(-HOUR_MS);
  }

  @Test
  void copiesTheClockOfALeaderThatLostTheVipDuringItsConversion() {
    startAndFollow();
    ownErrorMs = -HOUR_MS;
    beginEpoch();
    observe(1, member("a", INGESTING, -HOUR_MS, HOUR_MS));
    applyBatch();
    assertThat(clock.hasInterruptedSetBack()).isTrue();

    assertThat(observe(5, member("a", VERIFIED, -HOUR_MS, 0L))).isEqualTo(-HOUR_MS);
    assertThat(waits()).isFalse();
    assertThat(clock.hasInterruptedSetBack()).isFalse();
  }
}
