package io.ssyncd.sink.pound;

import io.ssyncd.node.Reason;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.session.internal.KeyName;
import io.ssyncd.source.pound.FarmConfig;
import io.ssyncd.source.pound.FarmFile;
import io.ssyncd.source.pound.PoundFarm;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The replicated sessions that are missing or outdated in the local Pound and may be written to it.
 * Each session identifies its listener, service and backend by their positions in that Pound's
 * pound.cfg.
 *
 * @param toWrite the sessions to write, most recently used first, because those clients are the
 *     most likely to return soon
 * @param presentInPoundCount the number of replicated sessions that Pound has, whether up to date
 *     or not
 */
record PoundWritePlan(List<HttpSession> toWrite, long presentInPoundCount) {

  /**
   * Builds a plan by comparing the replicated sessions with those in Pound.
   *
   * @param records all of the farm's replicated sessions, or only those that may have changed
   * @param poundSessions Pound's current sessions
   * @param farm the configuration that Pound loaded, or null if it is unknown
   * @param description explains why Pound's configuration is unknown; reported if {@code farm} is
   *     null
   * @param provisional tests whether Pound's session must yield to the replicated one, although it
   *     is newer
   * @param refreshes the maximum number of sessions to rewrite only because Pound's copy has a
   *     slightly older timestamp
   * @param refused receives the keys of sessions that cannot be written yet
   * @param tally the write report, which counts the unchanged and refused sessions
   */
  static PoundWritePlan compute(
      Iterable<SessionRecord> records,
      PoundSessionCache poundSessions,
      @Nullable PoundFarm farm,
      FarmFile.Description description,
      long nowMs,
      BiPredicate<HttpSession, HttpSession> provisional,
      int refreshes,
      Consumer<HttpKey> refused,
      ScopeReport.Tally tally) {
    Map<HttpKey, HttpSession> toWrite = new HashMap<>();
    long upToDateCount = 0;
    long presentCount = 0;
    int refreshesLeft = refreshes;
    for (SessionRecord record : records) {
      HttpSession session = (HttpSession) record;
      HttpKey key = farm == null ? session.key() : farm.positions(session.key());
      HttpSession inPound = key == null ? null : poundSessions.get(key);
      PoundFarm.Place place =
          farm == null ? new PoundFarm.Place(null, description.reason()) : farm.place(session);
      if (inPound != null) {
        presentCount++;
      }
      HttpSession local = place.session();
      if (inPound != null && local != null && provisional.test(inPound, local)) {
        toWrite.merge(
            local.key(),
            ProvisionalPoundSessions.withLaterAccess(local, inPound),
            PoundWritePlan::moreRecentlyUsedOf);
        continue;
      }
      if (inPound != null && isUpToDate(inPound, session, farm == null ? session : local)) {
        upToDateCount++;
        continue;
      }
      if (inPound == null && local != null) {
        HttpSession omitted = poundSessions.getIfPossiblyOmitted(local.key());
        if (omitted != null
            && omitted.backend() != local.backend()
            && isUpToDate(omitted, local)
            && !provisional.test(omitted, local)) {
          // A later dump may show that Pound has lost the newer session, so compare it again.
          refused.accept(session.key());
          upToDateCount++;
          continue;
        }
      }
      Reason reason = farm == null ? null : farm.refusal(session, nowMs);
      if (farm == null || reason != null && reason != Reason.EXPIRED) {
        refused.accept(session.key());
      }
      if (farm == null) {
        tally.refused(
            Objects.requireNonNullElse(place.reason(), Reason.NO_CONFIGURATION),
            description.text());
      } else if (reason != null) {
        tally.refused(
            reason,
            () ->
                local == null
                    ? describeSessionWithUnknownBackend(session, key)
                    : describeSession(local));
      } else if (local != null
          && inPound != null
          && isMinorTimestampUpdate(inPound, local, farm, nowMs)
          && refreshesLeft-- <= 0) {
        upToDateCount++;
      } else if (local != null) {
        // One session can be replicated under two keys: one with the service's stable ID, and an
        // older one with the service's position in pound.cfg. Both become the same key in Pound, so
        // keep the more recently used record.
        toWrite.merge(local.key(), local, PoundWritePlan::moreRecentlyUsedOf);
      }
    }
    tally.unchanged(upToDateCount);
    List<HttpSession> latestFirst = new ArrayList<>(toWrite.values());
    latestFirst.sort(Comparator.comparingLong(HttpSession::lastAccessMs).reversed());
    return new PoundWritePlan(latestFirst, presentCount);
  }

  /**
   * Returns whether writing the session would only advance its timestamp in Pound, by less than a
   * quarter of the session's TTL.
   *
   * <p>Such writes may be skipped, because writing every timestamp update of busy sessions would
   * overload Pound. With the older timestamp, Pound expires the session slightly early. That
   * affects only a client that stays idle for more than three quarters of the TTL.
   */
  private static boolean isMinorTimestampUpdate(
      HttpSession inPound, HttpSession sessionToWrite, PoundFarm farm, long nowMs) {
    FarmConfig.Service service = farm.service(sessionToWrite.key());
    return service != null
        && inPound.backend() == sessionToWrite.backend()
        && sessionToWrite.lastAccessMs() - inPound.lastAccessMs() < service.ttl().toMillis() / 4
        && farm.refusal(inPound, nowMs) == null;
  }

  private static HttpSession moreRecentlyUsedOf(HttpSession one, HttpSession other) {
    return other.lastAccessMs() > one.lastAccessMs() ? other : one;
  }

  /**
   * Describes a session by its listener, service and backend. The key is hashed, because it may be
   * a secret.
   */
  static String describeSession(HttpSession session) {
    HttpKey key = session.key();
    return "listener "
        + key.listener()
        + " service "
        + key.service()
        + " backend "
        + session.backend()
        + " at "
        + session.address().latin1()
        + ", session "
        + KeyName.of(key);
  }

  /**
   * Describes, for the operator, a session whose service or backend is missing from this host's
   * pound.cfg.
   *
   * @param key the session's key after translation to positions in this host's pound.cfg, or null
   *     if that file lacks the service
   */
  private static String describeSessionWithUnknownBackend(
      HttpSession session, @Nullable HttpKey key) {
    return PoundFarm.port(session.key())
        .map(
            port ->
                "port "
                    + port
                    + ", backend "
                    + session.address().latin1()
                    + ", session "
                    + KeyName.of(Objects.requireNonNullElse(key, session.key()))
                    + ": the client will get a new backend")
        .orElseGet(() -> describeSession(session));
  }

  /**
   * Returns whether Pound's session is at least as recent as the replicated one, compared in whole
   * seconds. A newer session in Pound wins regardless of its backend. With equal timestamps, the
   * backends must match.
   */
  static boolean isUpToDate(HttpSession inPound, HttpSession toWrite) {
    return isUpToDate(inPound, toWrite, toWrite);
  }

  private static boolean isUpToDate(
      HttpSession inPound,
      HttpSession replicatedSession,
      @Nullable HttpSession mappedToLocalConfig) {
    long ahead = lastAccessSeconds(inPound) - lastAccessSeconds(replicatedSession);
    return ahead > 0
        || (ahead == 0
            && mappedToLocalConfig != null
            && inPound.backend() == mappedToLocalConfig.backend());
  }

  private static long lastAccessSeconds(HttpSession session) {
    return Math.floorDiv(session.lastAccessMs(), 1000L);
  }
}
