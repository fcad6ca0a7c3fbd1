package io.ssyncd.system.soak;

import io.ssyncd.testkit.TestClusterMember;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends client requests at a steady rate to the current leader's Pound during the soak test. Each
 * round requests its keys twice: first to create sessions, then late enough for the refreshes to be
 * replicated. Those sessions then expire. This class also creates marker sessions, which outlive
 * the test and must never be lost once committed.
 *
 * <p>That traffic can leave the leader with nothing to commit for seconds. Pound blocks requests
 * during an expiry sweep, and the refreshes of the delayed sessions then come too early to be
 * replicated. A separate Pound therefore creates new sessions at all times, so that every commit
 * gap delays a session.
 *
 * <p>Not thread-safe.
 */
final class SoakTraffic {
  private static final Logger log = LoggerFactory.getLogger(SoakTraffic.class);

  /** The name of the farm that receives the steady traffic. */
  static final String FARM = "f1";

  /**
   * The specification of the traffic farm, with a session TTL of 75 s. A refresh after 5 s is
   * replicated because 5 s exceeds a twentieth of the TTL.
   */
  static final String FARM_SPEC = "2x75,3x75/2x75";

  /** The name of the farm that holds the marker sessions, which must survive every fault. */
  static final String MARKER_FARM = "kept";

  /** The name of the farm whose new sessions always give the leader something to commit. */
  static final String PULSE_FARM = "pulse";

  /** The request rate, in requests per second. */
  static final int RATE = 5_000;

  private static final int PULSE_RATE = 20;
  private static final int PULSE_SECONDS = 3600;
  private static final int ROUND_SECONDS = 10;
  private static final int MARKERS_PER_BATCH = 20;

  /**
   * How often the test makes Pound expire sessions. With Pound's own interval of one minute, each
   * leader change would leave a minute's worth of expired sessions behind.
   */
  private static final Duration SWEEP = Duration.ofSeconds(5);

  private final SoakTimeline timeline;
  private @Nullable TestClusterMember target;
  private long roundEnds;
  private long nextSweep = System.nanoTime();
  private long longestSweepMillis;
  private int rounds;
  private int markings;
  private int acknowledged;

  SoakTraffic(SoakTimeline timeline) {
    this.timeline = timeline;
  }

  /**
   * Starts the next round of requests if the current round is over or the leader has changed. Also
   * triggers Pound's session expiry when it is due or the leader has changed.
   *
   * @param faultInProgress postpones a due expiry, which would keep the caller from following the
   *     next leader
   */
  void tick(TestClusterMember leader, boolean faultInProgress) {
    long now = System.nanoTime();
    boolean changed = leader != target;
    if (changed || now - roundEnds >= 0) {
      run(leader, PULSE_FARM, "rate %d %d pulse-%d-".formatted(PULSE_RATE, PULSE_SECONDS, rounds));
    }
    if (changed) {
      stop();
      target = leader;
    }
    // After a leader change, Pound then deletes sessions that it has never reported to ssyncd.
    if (changed || (now - nextSweep >= 0 && !faultInProgress)) {
      nextSweep = now + SWEEP.toNanos();
      sweep(leader);
    }
    if (changed || now - roundEnds >= 0) {
      roundEnds = now + Duration.ofSeconds(ROUND_SECONDS).toNanos();
      run(
          leader,
          FARM,
          "rate %d %d round-%d- %d"
              .formatted(RATE, ROUND_SECONDS, rounds++, RATE * ROUND_SECONDS / 2));
    }
  }

  /** Pound blocks requests until ssyncd has read a sweep's events, which no commit gap shows. */
  private void sweep(TestClusterMember leader) {
    long began = System.nanoTime();
    String expired = run(leader, FARM, "expire");
    long millis = SoakTimeline.millisSince(began);
    longestSweepMillis = Math.max(longestSweepMillis, millis);
    if (millis > SWEEP.toMillis()) {
      log.info(
          "The expiry of {} sessions on {} took {} ms.\n{}",
          expired,
          leader.name(),
          millis,
          timeline.since(began));
    }
  }

  /** Stops the traffic to the most recent leader. */
  void stop() {
    if (target != null) {
      stop(target);
    }
  }

  /**
   * Stops the member's traffic by replacing the running rate command with the smallest possible
   * one, a single request.
   */
  private void stop(TestClusterMember member) {
    run(member, FARM, "rate 1 1 last- 1");
    run(member, PULSE_FARM, "rate 1 1 last- 1");
  }

  private String run(TestClusterMember member, String farm, String command) {
    timeline.add("traffic: %s starts '%s'".formatted(member.name(), command));
    String response = member.pound(farm).runSimulatorCommand(command);
    timeline.add("traffic: %s returned '%s'".formatted(member.name(), response));
    return response;
  }

  /**
   * Creates the next batch of marker sessions in the leader's Pound, or repeats the previous batch
   * if it was not confirmed.
   */
  void createMarkerSessions(TestClusterMember leader) {
    for (int i = 0; i < MARKERS_PER_BATCH; i++) {
      leader.pound(MARKER_FARM).runSimulatorCommand("request 0/0 " + key(acknowledged + i));
    }
    markings++;
  }

  /**
   * Returns whether the leader's count of replicated marker sessions includes the latest batch. If
   * so, that batch must survive from now on.
   */
  boolean confirmMarkers(int inTable) {
    if (inTable < acknowledged) {
      throw new AssertionError(inTable + " marks in a leader's table, " + acknowledged + " before");
    }
    if (inTable == acknowledged + MARKERS_PER_BATCH) {
      acknowledged = inTable;
      return true;
    }
    return false;
  }

  /**
   * Returns the number of committed marker sessions, all of which must survive until the test ends.
   */
  int markerCount() {
    return acknowledged;
  }

  /**
   * Returns the hexadecimal keys of the committed marker sessions that are missing from the
   * member's Pound.
   */
  Set<String> missingMarkers(TestClusterMember member) {
    Set<String> missing = new HashSet<>();
    for (int i = 0; i < acknowledged; i++) {
      missing.add(hex(key(i)));
    }
    member.pound(MARKER_FARM).sessions().forEach(line -> missing.remove(line.split(" ", -1)[3]));
    return missing;
  }

  private static String key(int number) {
    return "mark-" + number;
  }

  private static String hex(String text) {
    return HexFormat.of().formatHex(text.getBytes(StandardCharsets.ISO_8859_1));
  }

  /** Returns a one-line summary of the traffic rounds and marker sessions. */
  String report() {
    return rounds
        + " rounds of traffic, "
        + acknowledged
        + " marks in "
        + markings
        + " goes, longest expiry "
        + longestSweepMillis
        + " ms\n";
  }
}
