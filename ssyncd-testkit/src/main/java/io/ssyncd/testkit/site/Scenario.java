package io.ssyncd.testkit.site;

import io.ssyncd.testkit.site.Verdict.Loss;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.SplittableRandom;

/**
 * The events of one round. Hosts are numbered from 0.
 *
 * @param firstHolder the host of the ssyncd site that has the VIP at the start
 * @param failures the daemons that fail together at the start, in the order of their return
 * @param quietSeconds the time between the reaction to those failures and the first event
 */
record Scenario(int firstHolder, List<Failure> failures, int quietSeconds, List<Event> events) {
  static final int HOSTS = 3;

  enum DaemonFault {
    STOPPED,
    /** Killed, and not restarted. */
    KILLED,
    /** Suspended, and resumed at its return. */
    HUNG,
    /** Suspended, and killed and restarted at its return, as by systemd's watchdog. */
    HUNG_UNTIL_WATCHDOG,
    /** Killed during or soon after each start. */
    RESTART_LOOP,
    DISK_FULL,
    /** Restarted with a syntax error in its configuration. */
    UNABLE_TO_START
  }

  /** Each site applies an event to its own current VIP holder, or to a standby with a proxy. */
  enum Event {
    HOLDER_KEEPALIVED_STALLS,
    HOLDER_PROXY_RESTARTS,
    HOLDER_PROXY_CRASHES,
    HOLDER_HOST_CRASHES,
    STANDBY_PROXY_CRASHES,
    STANDBY_HOST_CRASHES,
    STANDBY_BOOTS_WITHOUT_DAEMON,
    ALL_BOOT_WITHOUT_DAEMONS;

    Loss loss() {
      return switch (this) {
        case HOLDER_PROXY_CRASHES, HOLDER_HOST_CRASHES -> Loss.HOLDER;
        case ALL_BOOT_WITHOUT_DAEMONS -> Loss.ALL_HOSTS;
        default -> Loss.NONE;
      };
    }

    boolean disablesDaemon() {
      return this == STANDBY_BOOTS_WITHOUT_DAEMON || this == ALL_BOOT_WITHOUT_DAEMONS;
    }
  }

  /**
   * @param pauseSeconds the time between the previous daemon's return and this one's
   */
  record Failure(int host, DaemonFault fault, int pauseSeconds) {
    @Override
    public String toString() {
      return "lb" + (host + 1) + " " + label(fault);
    }
  }

  /** A scenario has at most two events, so that one proxy always survives. */
  static Scenario generate(long seed) {
    // The first values of Random are similar for consecutive seeds.
    Random random = new Random(new SplittableRandom(seed).nextLong());
    List<Integer> hosts = new ArrayList<>(List.of(0, 1, 2));
    Collections.shuffle(hosts, random);
    List<DaemonFault> faults = List.of(DaemonFault.values());
    if (random.nextBoolean()) {
      faults = List.of(pick(random, faults));
    }
    List<Failure> failures = new ArrayList<>();
    for (int host : hosts.subList(0, pick(random, List.of(0, 1, 2, 3, 3)))) {
      int pause = failures.isEmpty() ? 0 : pick(random, List.of(0, 0, 3, 8));
      failures.add(new Failure(host, pick(random, faults), pause));
    }
    List<Event> choices = new ArrayList<>(List.of(Event.values()));
    choices.addAll(
        List.of(
            Event.HOLDER_KEEPALIVED_STALLS, Event.HOLDER_PROXY_CRASHES, Event.HOLDER_HOST_CRASHES));
    choices.removeIf(event -> failures.isEmpty() && event.disablesDaemon());
    Collections.shuffle(choices, random);
    List<Event> events = List.copyOf(choices.subList(0, 1 + random.nextInt(2)));
    // The longest time outlasts promotion.deadline, after which a standby must still not preempt.
    int quietSeconds = pick(random, List.of(0, 0, 0, 13));
    return new Scenario(random.nextInt(HOSTS), List.copyOf(failures), quietSeconds, events);
  }

  private static <T> T pick(Random random, List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  static String label(Enum<?> constant) {
    return constant.name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  @Override
  public String toString() {
    return "VIP on lb%d, %s, %s"
        .formatted(
            firstHolder + 1,
            failures.isEmpty() ? "all daemons work" : failures,
            events.stream().map(Scenario::label).toList());
  }
}
