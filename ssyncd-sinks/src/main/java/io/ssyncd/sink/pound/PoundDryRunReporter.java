package io.ssyncd.sink.pound;

import io.ssyncd.node.Reason;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.pound.Dump;
import io.ssyncd.source.pound.Mirror;
import io.ssyncd.source.pound.PoundFarm;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Fills the report of a dry run with examples of what a real write to Pound would do.
 *
 * @param farm the configuration that Pound loaded, or null if it is unknown
 * @param sessionsInPound ssyncd's local copy of the sessions that Pound has reported
 * @param dumpBeforeWrite the dump (full listing) of Pound's sessions on which the dry run is based
 */
record PoundDryRunReporter(
    List<SessionRecord> replicatedSessions,
    @Nullable PoundFarm farm,
    Mirror sessionsInPound,
    Dump dumpBeforeWrite) {

  /**
   * Adds the sessions that would be written to the dry-run report.
   *
   * @param listUnreplicatedSessions whether to also list examples of sessions that Pound has but
   *     the replicated state lacks
   */
  void reportPlannedActions(
      PoundWritePlan plan, boolean listUnreplicatedSessions, ScopeReport.Tally tally) {
    for (HttpSession session : plan.toWrite()) {
      tally.planned(
          "write",
          () ->
              PoundWritePlan.describeSession(session)
                  + ": "
                  + describeWhySessionNeedsWrite(session));
    }
    if (!listUnreplicatedSessions) {
      return;
    }
    Set<HttpKey> known = new HashSet<>();
    for (SessionRecord record : replicatedSessions) {
      HttpKey key = ((HttpSession) record).key();
      known.add(farm == null ? key : farm.positions(key));
    }
    sessionsInPound.sessions().stream()
        .filter(session -> sessionsInPound.get(session.key(), dumpBeforeWrite) != null)
        .filter(session -> !known.contains(session.key()))
        .limit(ScopeReport.MAX_EXAMPLES)
        .forEach(
            session ->
                tally.planned(
                    "leave",
                    () ->
                        PoundWritePlan.describeSession(session)
                            + ": the session is not in the replicated state"));
  }

  private String describeWhySessionNeedsWrite(HttpSession wanted) {
    HttpSession inPound = sessionsInPound.get(wanted.key(), dumpBeforeWrite);
    if (inPound == null) {
      return "the session is missing from Pound";
    }
    long older = (wanted.lastAccessMs() - inPound.lastAccessMs()) / 1000;
    return "Pound has the session on backend "
        + inPound.backend()
        + " at "
        + inPound.address().latin1()
        + (older > 0 ? ", last used " + older + " s earlier" : "");
  }

  /**
   * Counts the sessions that Pound would refuse if it were restarted with the edited pound.cfg, and
   * notes the result in the report.
   *
   * @param editedConfig the configuration in the edited pound.cfg; if null, nothing is reported
   */
  static void reportSessionsThatARestartWouldLose(
      @Nullable PoundFarm editedConfig,
      List<SessionRecord> records,
      long nowMs,
      ScopeReport.Tally tally) {
    if (editedConfig == null) {
      return;
    }
    Map<Reason, Long> lost = new EnumMap<>(Reason.class);
    for (SessionRecord record : records) {
      Reason reason = editedConfig.refusal((HttpSession) record, nowMs);
      if (reason != null && reason != Reason.EXPIRED) {
        lost.merge(reason, 1L, Long::sum);
      }
    }
    tally.note(
        "If Pound is restarted with the current "
            + editedConfig.config().file()
            + ", "
            + (lost.isEmpty()
                ? "all sessions keep their backends"
                : lost.entrySet().stream()
                    .map(
                        each ->
                            each.getValue()
                                + " sessions will be refused ("
                                + each.getKey().word()
                                + ")")
                    .collect(Collectors.joining(", ")))
            + ".");
  }
}
