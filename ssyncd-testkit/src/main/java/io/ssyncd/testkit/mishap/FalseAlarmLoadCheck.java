package io.ssyncd.testkit.mishap;

import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;

/**
 * Checks for false alarms: {@code status} must exit with 0 on every member at every poll while
 * Pound gets, by default, 1,000 new sessions per second.
 *
 * <p>Under {@link EverydayDisturbances}, {@code status} may report them, but neither leadership nor
 * the VIP may move.
 *
 * <p>This load does not justify a warning about the session limit. The sessions have a TTL of 60 s
 * and Pound deletes expired ones once a minute. The cluster therefore holds at most about 120,000
 * sessions, far below the default {@code http.max-sessions}.
 */
final class FalseAlarmLoadCheck {

  /**
   * The check fails if the load generator creates less than this fraction of the intended sessions.
   */
  private static final double MIN_SHARE_OF_LOAD = 0.98;

  /** Each lost packet stalls its connection for 200 ms, so the load needs more connections. */
  private static final int LOSSY_CONNECTIONS = 48;

  private static final long POLL_MILLIS = 500;

  private FalseAlarmLoadCheck() {}

  static void countFalseAlarmsUnderLoad(
      Duration duration,
      int sessionsPerSecond,
      boolean disturbed,
      MishapTestbed testbed,
      FaultInjectionRoundReport round)
      throws IOException, InterruptedException {
    int sessions = Math.toIntExact(sessionsPerSecond * duration.toSeconds());
    long term = fetchHighestTerm(testbed);
    EverydayDisturbances disturbances = disturbed ? new EverydayDisturbances(testbed) : null;
    int connections = disturbed ? LOSSY_CONNECTIONS : BulkSessionGenerator.CONNECTIONS;
    FutureTask<BulkSessionGenerator.RequestCounts> load =
        new FutureTask<>(
            () ->
                BulkSessionGenerator.generateSessions(
                    testbed.clientHost(), connections, sessions, sessionsPerSecond, duration));
    new Thread(load, "bulk-sessions").start();
    int polls = 0;
    int alarms = 0;
    int mostSessions = 0;
    Map<String, Integer> causes = new TreeMap<>();
    while (!load.isDone()) {
      for (StatusCommandResult status : testbed.fetchAllStatuses()) {
        polls++;
        mostSessions =
            Math.max(
                mostSessions,
                status.json().path("sessions").path("http").path(MishapFarms.NAME).asInt());
        if (!status.reportsHealthy()) {
          alarms++;
          causes.merge(
              status.error() == null ? status.warnings().keySet().toString() : "no status",
              1,
              Integer::sum);
          System.out.println(
              "After "
                  + ConditionPoller.formatSeconds(
                      ConditionPoller.elapsedSince(round.startedAtNanos()))
                  + ", "
                  + status.describeStateAndWarnings());
        }
      }
      if (disturbances != null) {
        disturbances.tick();
      }
      Thread.sleep(POLL_MILLIS);
    }
    if (disturbances != null) {
      disturbances.end();
      round.addNote(disturbances.summary());
    }
    long elections = fetchHighestTerm(testbed) - term;
    int vipMoves = testbed.vipMonitor().newVipHoldersSince(round.startedAtNanos()).size();
    round.addNote("%d elections, %d moves of the VIP".formatted(elections, vipMoves));
    if (elections > 0 || vipMoves > 0) {
      round.recordFailure("Leadership or the VIP moved.");
    }
    BulkSessionGenerator.RequestCounts result = awaitSessionGeneratorResult(load);
    round.addNote(
        "%d new sessions with a TTL of %d s, %d failed requests, at most %d sessions at once"
            .formatted(
                result.served(), MishapFarms.BULK_TTL_SECONDS, result.failed(), mostSessions));
    round.addNote("%d of %d polls did not exit 0".formatted(alarms, polls));
    round.addNote(
        "established clients moved: "
            + MishapClientTraffic.formatBackendChangeCounts(
                testbed
                    .traffic()
                    .findBackendChanges(MishapClientTraffic.BackendChange::longLivedClient)));
    if (alarms > 0 && !disturbed) {
      round.recordFailure("%d of %d polls did not exit 0: %s.".formatted(alarms, polls, causes));
    }
    if (result.served() < MIN_SHARE_OF_LOAD * sessions) {
      round.recordFailure(
          "The load reached only "
              + result.served() / duration.toSeconds()
              + " sessions a second.");
    }
  }

  private static long fetchHighestTerm(MishapTestbed testbed) {
    return testbed.fetchAllStatuses().stream()
        .mapToLong(status -> status.json().path("term").asLong())
        .max()
        .orElseThrow();
  }

  private static BulkSessionGenerator.RequestCounts awaitSessionGeneratorResult(
      Future<BulkSessionGenerator.RequestCounts> load) throws IOException, InterruptedException {
    try {
      return load.get();
    } catch (ExecutionException e) {
      throw new IOException("The load generator failed.", e);
    }
  }
}
