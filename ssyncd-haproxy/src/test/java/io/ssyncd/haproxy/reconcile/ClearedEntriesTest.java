package io.ssyncd.haproxy.reconcile;

import static io.ssyncd.haproxy.peers.TestEntries.KEY;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.haproxy.peers.DataType;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.TestEntries;
import io.ssyncd.haproxy.reconcile.ClearedEntries.Decision;
import io.ssyncd.haproxy.reconcile.ClearedEntries.Loss;
import io.ssyncd.haproxy.reconcile.ClearedEntries.Support;
import io.ssyncd.haproxy.reconcile.ClearedEntries.Vote;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Plays random unban scripts for one banned client on a virtual clock. */
class ClearedEntriesTest {
  private static final long STEP_MS = 500;
  private static final long SCRIPT_START_MS = 60_000;
  private static final long END_MS = 400_000;
  private static final StickEntry BAN =
      TestEntries.entry(TestEntries.layout(DataType.GPT0), 0, "", 1);

  /** What happens on one balancer, while the script clears the entry on all others. */
  enum Event {
    CLEAR,
    REQUESTS_THEN_CLEAR,
    NOTHING,
    LATE_CLEAR,
    EVICTION,
    RESTART,
    PARTITION,
    NEW_BAN
  }

  private static final class Balancer {
    ClearedEntries cleared = new ClearedEntries(Mode.ACTIVE_ACTIVE);
    Event event = Event.CLEAR;
    boolean banned = true;
    long eventMs;
    long phaseMs;
    long usedMs;
    long checkedMs;

    void step(long intervalMs, long nowMs) {
      if (event == Event.REQUESTS_THEN_CLEAR && nowMs < eventMs) {
        use(nowMs);
      }
      if (nowMs == eventMs && event != Event.NOTHING) {
        banned = false;
      }
      if (nowMs % intervalMs == phaseMs) {
        if (!banned && event == Event.EVICTION) {
          banned = true;
        } else if (!banned && !cleared.isAbsent(KEY)) {
          cleared.add(
              BAN.withUsedMs(usedMs), true, Support.UNCONFIRMED, checkedMs, intervalMs, nowMs);
        }
        checkedMs = nowMs;
      }
      if (nowMs == eventMs && event == Event.NEW_BAN) {
        use(nowMs);
      } else if (nowMs == eventMs && event == Event.RESTART) {
        cleared = new ClearedEntries(Mode.ACTIVE_ACTIVE);
        banned = true;
      }
    }

    void use(long nowMs) {
      banned = true;
      usedMs = nowMs;
      cleared.forget(KEY);
    }

    Vote ask(Balancer other, Loss loss, long nowMs) {
      if (event == Event.PARTITION || other.event == Event.PARTITION) {
        return Vote.UNKNOWN;
      }
      if (other.cleared.confirms(KEY, nowMs)) {
        return Vote.CLEARED;
      }
      if (!other.banned || other.checkedMs <= loss.foundMs()) {
        return Vote.UNKNOWN;
      }
      return other.usedMs > loss.seenMs() ? Vote.IN_USE : Vote.KEPT;
    }
  }

  @ParameterizedTest
  @EnumSource(Event.class)
  void deletesOnlyWhatEveryBalancerClearedAndRestoresTheRest(Event event) {
    long seed = Long.getLong("ssyncd.seed", 1);
    System.out.println("ClearedEntriesTest seed " + seed);
    Random random = new Random(seed);
    for (int round = 0; round < 40; round++) {
      long intervalMs = STEP_MS * random.nextInt(4, 60);
      List<Balancer> balancers =
          Stream.generate(Balancer::new).limit(random.nextInt(2, 6)).toList();
      for (Balancer each : balancers) {
        each.phaseMs = STEP_MS * random.nextLong(intervalMs / STEP_MS);
        each.eventMs =
            SCRIPT_START_MS + STEP_MS * random.nextLong(ClearedEntries.WINDOW_MS / STEP_MS + 1);
      }
      Balancer odd = balancers.get(random.nextInt(balancers.size()));
      odd.event = event;
      odd.eventMs += event == Event.LATE_CLEAR ? 2 * ClearedEntries.WINDOW_MS + 3 * intervalMs : 0;

      boolean deleted = runUntilDeleted(balancers, intervalMs);

      assertThat(deleted)
          .as("round %d", round)
          .isEqualTo(event == Event.CLEAR || event == Event.REQUESTS_THEN_CLEAR);
      assertThat(balancers)
          .as("round %d", round)
          .allMatch(each -> deleted || (each.banned && each.cleared.size() == 0));
    }
  }

  private static ClearedEntries afterLoss(Mode mode) {
    ClearedEntries cleared = new ClearedEntries(mode);
    cleared.add(BAN, /* absent= */ true, Support.UNCONFIRMED, 0, 0, 0);
    return cleared;
  }

  @Test
  void anAbsentBalancerDoesNotCountIfTwoOthersHaveClearedTheEntry() {
    assertThat(afterLoss(Mode.ACTIVE_ACTIVE).decide(KEY, List.of(Vote.CLEARED, Vote.ABSENT), 1))
        .isEqualTo(Decision.DELETE);
  }

  @Test
  void aLossOutlastsItsWindowWhileAllOthersAreAbsent() {
    ClearedEntries cleared = afterLoss(Mode.ACTIVE_ACTIVE);
    assertThat(cleared.decide(KEY, List.of(Vote.ABSENT), END_MS)).isEqualTo(Decision.WAIT);
    assertThat(cleared.decide(KEY, List.of(Vote.CLEARED), END_MS + 1)).isEqualTo(Decision.DELETE);
  }

  @Test
  void aBalancerThatKeptTheEntryStillCountsWhenItIsAbsent() {
    ClearedEntries cleared = afterLoss(Mode.ACTIVE_ACTIVE);
    assertThat(cleared.decide(KEY, List.of(Vote.CLEARED, Vote.KEPT), 1)).isEqualTo(Decision.WAIT);
    assertThat(cleared.decide(KEY, List.of(Vote.CLEARED, Vote.ABSENT), 2)).isEqualTo(Decision.WAIT);
  }

  @Test
  void aStandbyRestoresAnEntryThatAnotherBalancerHasKept() {
    assertThat(afterLoss(Mode.ACTIVE_STANDBY).decide(KEY, List.of(Vote.KEPT), 1))
        .isEqualTo(Decision.RESTORE);
  }

  /** The first balancer leads. */
  private static boolean runUntilDeleted(List<Balancer> balancers, long intervalMs) {
    for (long timeMs = STEP_MS; timeMs < END_MS; timeMs += STEP_MS) {
      long nowMs = timeMs;
      balancers.forEach(each -> each.step(intervalMs, nowMs));
      for (Balancer each : balancers) {
        Loss loss = each.cleared.get(KEY);
        if (loss == null) {
          continue;
        }
        List<Vote> votes =
            balancers.stream()
                .filter(other -> !other.equals(each))
                .map(other -> each.ask(other, loss, nowMs))
                .toList();
        switch (each.cleared.decide(KEY, votes, nowMs)) {
          case WAIT -> {}
          case DELETE -> {
            if (each.equals(balancers.get(0))) {
              return true;
            }
          }
          case RESTORE, GIVE_UP -> each.banned = true;
        }
      }
    }
    return false;
  }
}
