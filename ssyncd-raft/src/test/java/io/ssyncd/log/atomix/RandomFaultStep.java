package io.ssyncd.log.atomix;

import io.ssyncd.log.entry.RecordCodec;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.RandomRecords;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;

/**
 * One step of a random fault run. Steps depend only on the seed, never on the state of the cluster.
 *
 * @param member zero-based index of the affected member; {@code other} is the index of a different
 *     member
 * @param amount a value from 0 to 999 whose meaning depends on the action
 * @param pauseMillis how long to wait after the step
 * @param mutations the changes that a batch step proposes
 */
record RandomFaultStep(
    int number,
    Action action,
    int member,
    int other,
    int amount,
    int pauseMillis,
    List<Mutation> mutations,
    UUID request) {

  private static final int LARGE_BATCH_BYTES = 90_000;

  /** The operations and faults that a step can perform, each with its relative frequency. */
  enum Action {
    OPEN(30),
    BATCH(420),
    COMMAND(50),
    MARK(10),
    /** Proposes an entry again that any member proposed earlier. */
    AGAIN(60),
    GARBAGE(8),
    BARRIER(80),
    TRANSFER(25),
    SNAPSHOT(25),
    KILL(14),
    CLOSE(6),
    START(60),
    /** Starts tracking which data is synced, so that later steps can simulate a power loss. */
    WATCH_DISKS(14),
    POWER_LOSS(10),
    /** Cuts the power of all members. */
    BLACKOUT(5),
    /** Cuts the power of all members as soon as an entry is acknowledged. */
    BLACKOUT_AFTER_ANSWER(6),
    WIPE(2),
    ISOLATE(16),
    ISOLATE_LEADER(12),
    ONE_WAY(16),
    SPLIT(12),
    SLOW(16),
    HEAL(110),
    STALL(14),
    CALM(4);

    private final int weight;

    Action(int weight) {
      this.weight = weight;
    }

    private static Action pickRandom(RandomRecords randomRecords) {
      int sum = 0;
      for (Action action : values()) {
        sum += action.weight;
      }
      int left = randomRecords.nextInt(sum);
      for (Action action : values()) {
        left -= action.weight;
        if (left < 0) {
          return action;
        }
      }
      throw new AssertionError();
    }
  }

  static RandomFaultStep pickRandom(int number, int members, RandomRecords randomRecords) {
    Action action = Action.pickRandom(randomRecords);
    int member = randomRecords.nextInt(members);
    int other = (member + 1 + randomRecords.nextInt(members - 1)) % members;
    return new RandomFaultStep(
        number,
        action,
        member,
        other,
        randomRecords.nextInt(1000),
        randomRecords.nextInt(25) == 0 ? randomRecords.nextInt(300) : randomRecords.nextInt(12),
        action == Action.BATCH ? mutations(randomRecords) : List.of(),
        randomRecords.uuid());
  }

  private static List<Mutation> mutations(RandomRecords randomRecords) {
    int most = randomRecords.nextInt(6) == 0 ? Integer.MAX_VALUE : 1 + randomRecords.nextInt(5);
    List<Mutation> mutations = new ArrayList<>();
    int bytes = 0;
    while (mutations.size() < most && bytes < LARGE_BATCH_BYTES && mutations.size() < 1000) {
      Mutation mutation = randomRecords.mutation();
      mutations.add(mutation);
      bytes += mutation instanceof Mutation.Put put ? RecordCodec.size(put.session()) : 50;
    }
    return mutations;
  }

  @Override
  public String toString() {
    return String.format(
        "%5d %-14s m%d (m%d) %d, then %d ms",
        number, action, member + 1, other + 1, amount, pauseMillis);
  }
}
