package io.ssyncd.embed.internal;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.session.Bytes;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Simulates a holder and changing leaders whose clocks have different origins and rates. */
class LeaseTimersTest {
  private static final Bytes NAME = Bytes.utf8("job");
  private static final long HOLDER = 1;
  private static final long TICK_MS = 50;
  private static final long MAX_DELAY_MS = 1500;

  private record Clock(long origin, double rate) {
    Clock(Random random) {
      this(random.nextLong(), random.nextDouble(0.96, 1.04));
    }

    long nanos(long realMs) {
      return origin + (long) (TimeUnit.MILLISECONDS.toNanos(realMs) * rate);
    }
  }

  private record Proposal(MapBatch batch, long sentMs, long commitMs) {}

  @Test
  @Tag("library")
  void holderGivesUpBeforeTheExpiryAndElectionsAndRestartsDoNotPostponeIt() {
    long seed = Long.getLong("ssyncd.seed", System.nanoTime());
    System.out.println("seed " + seed);
    for (int round = 0; round < 1000; round++) {
      simulate(seed + round);
    }
  }

  @Test
  void restartedMemberContinuesFromTheCheckpointWhateverItsClockShows() {
    List<LeaseTable.Holder> holders = List.of(new LeaseTable.Holder(HOLDER, 1, 10_000, 9700));
    Clock clock = new Clock(Long.MAX_VALUE, 1);
    LeaseTimers timers = new LeaseTimers();
    assertThat(timers.findOverdue(holders, clock.nanos(0))).isEmpty();
    assertThat(timers.findOverdue(holders, clock.nanos(299))).isEmpty();
    assertThat(timers.findOverdue(holders, clock.nanos(300)))
        .containsExactly(new LeaseCommand.Expire(HOLDER, 1, 10_000));
  }

  private static void simulate(long seed) {
    Random random = new Random(seed);
    long ttlMs = random.nextLong(500, 20_000);
    long cutOffMs = random.nextLong(30_000);
    Clock holderClock = new Clock(random);
    List<Clock> clocks =
        new ArrayList<>(Stream.generate(() -> new Clock(random)).limit(3).toList());
    List<LeaseTimers> timers = new ArrayList<>(Stream.generate(LeaseTimers::new).limit(3).toList());
    boolean restarts = random.nextBoolean();
    Queue<Proposal> network = new PriorityQueue<>(Comparator.comparingLong(Proposal::commitMs));
    MapState state = new MapState();
    state.apply(batch(HOLDER, 1, new LeaseCommand.Acquire(NAME, 1, ttlMs, 1)), (m, k, b, a) -> {});
    long sequence = 1;
    long confirmedSendMs = 0;

    for (long now = 0; ; now += TICK_MS) {
      List<Proposal> sent = new ArrayList<>();
      long silentNanos = holderClock.nanos(now) - holderClock.nanos(confirmedSendMs);
      if (now < cutOffMs && silentNanos >= LeaseTimers.renewalNanos(ttlMs)) {
        sent.add(delay(batch(HOLDER, ++sequence, MapCommand.BARRIER), now, random));
      }
      if (restarts && now % 1000 == 0) {
        int restarted = (int) (now / 1000 % 3);
        clocks.set(restarted, new Clock(random));
        timers.set(restarted, new LeaseTimers());
      }
      int leader = random.nextInt(3);
      for (int member = 0; member < 3; member++) {
        for (LeaseCommand.Expire expiry :
            timers
                .get(member)
                .findOverdue(state.leases().holders(), clocks.get(member).nanos(now))) {
          if (member == leader) {
            sent.add(delay(batch(2 + member, ++sequence, expiry), now, random));
          }
        }
      }
      network.addAll(sent);
      while (!network.isEmpty() && network.element().commitMs() <= now) {
        Proposal next = network.remove();
        state.apply(next.batch(), (m, k, b, a) -> {});
        if (state.leases().get(NAME) == null) {
          assertThat(holderClock.nanos(now - TICK_MS) - holderClock.nanos(confirmedSendMs))
              .as("the holder's silence one tick before the expiry, with seed %d", seed)
              .isGreaterThanOrEqualTo(LeaseTimers.validityNanos(ttlMs));
          return;
        }
        if (next.batch().writer() == HOLDER) {
          confirmedSendMs = Math.max(confirmedSendMs, next.sentMs());
        }
      }
      assertThat(now)
          .as("the time without an expiry, with seed %d", seed)
          .isLessThan(cutOffMs + ttlMs * (restarts ? 15 : 11) / 10 + 2 * MAX_DELAY_MS + 1000);
    }
  }

  private static Proposal delay(MapBatch batch, long now, Random random) {
    return new Proposal(
        batch, now, now + (random.nextBoolean() ? 0 : random.nextLong(MAX_DELAY_MS)));
  }

  private static MapBatch batch(long writer, long sequence, Command command) {
    return new MapBatch(
        writer, sequence, 0, false, new MapLimits(1, 1), new History(NAME, 0), List.of(command));
  }
}
