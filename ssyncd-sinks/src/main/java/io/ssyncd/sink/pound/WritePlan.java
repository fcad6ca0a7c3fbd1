package io.ssyncd.sink.pound;

import io.ssyncd.node.Reason;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.KeyName;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.pound.FarmConfig;
import io.ssyncd.source.pound.FarmFile;
import io.ssyncd.source.pound.PoundFarm;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * What is missing or older in a Pound, and what of that may be written to it. All sessions here
 * carry the positions of that Pound.
 *
 * @param wanted to be written, what was used last first: its client is the most likely to come next
 * @param inPlace how many are there already, as new or newer
 * @param known how many of the table's are there at all
 */
record WritePlan(List<HttpSession> wanted, long inPlace, long known) {

  /**
   * Compares.
   *
   * @param records what the cluster holds of the farm, or what of it may be otherwise in Pound
   * @param held what Pound holds
   * @param farm what Pound has read; null if that is not known
   * @param description why it is not
   * @param refreshes so many are written at most that could {@linkplain #canWait wait}
   * @param refused gets the keys of what is refused for now
   * @param tally gets what is in place and what is refused
   */
  static WritePlan of(
      Iterable<SessionRecord> records,
      HeldSessions held,
      @Nullable PoundFarm farm,
      FarmFile.Description description,
      long nowMs,
      int refreshes,
      Consumer<HttpKey> refused,
      ScopeReport.Tally tally) {
    Map<HttpKey, HttpSession> wanted = new HashMap<>();
    long inPlace = 0;
    long known = 0;
    int room = refreshes;
    for (SessionRecord record : records) {
      HttpSession session = (HttpSession) record;
      HttpKey key = farm == null ? session.key() : farm.positions(session.key());
      HttpSession there = key == null ? null : held.get(key);
      PoundFarm.Place place =
          farm == null ? new PoundFarm.Place(null, description.reason()) : farm.place(session);
      if (there != null) {
        known++;
      }
      if (there != null && asNew(there, session, farm == null ? session : place.session())) {
        inPlace++;
        continue;
      }
      HttpSession here = place.session();
      Reason reason = farm == null ? null : farm.refusal(session, nowMs);
      if (farm == null || reason != null && reason != Reason.EXPIRED) {
        refused.accept(session.key());
      }
      if (farm == null) {
        tally.refused(
            Objects.requireNonNullElse(place.reason(), Reason.NO_CONFIGURATION),
            description.text());
      } else if (reason != null) {
        tally.refused(reason, () -> here == null ? lost(session, key) : where(here));
      } else if (here != null
          && there != null
          && canWait(there, here, farm, nowMs)
          && room-- <= 0) {
        inPlace++;
      } else if (here != null) {
        // Two records have one place when the cluster knows a session by an older name as well.
        wanted.merge(here.key(), here, WritePlan::newer);
      }
    }
    tally.unchanged(inPlace);
    List<HttpSession> latestFirst = new ArrayList<>(wanted.values());
    latestFirst.sort(Comparator.comparingLong(HttpSession::lastAccessMs).reversed());
    return new WritePlan(latestFirst, inPlace, known);
  }

  /**
   * Whether a session is there, and only seems to be older than it is, by less than a quarter of
   * its TTL. That does no harm but to a client who comes back in the last quarter; and busy
   * sessions are used so often that Pound would do nothing else than take what they moved by.
   */
  private static boolean canWait(HttpSession there, HttpSession here, PoundFarm farm, long nowMs) {
    FarmConfig.Service service = farm.service(here.key());
    return service != null
        && there.backend() == here.backend()
        && here.lastAccessMs() - there.lastAccessMs() < service.ttl().toMillis() / 4
        && farm.refusal(there, nowMs) == null;
  }

  private static HttpSession newer(HttpSession one, HttpSession other) {
    return other.lastAccessMs() > one.lastAccessMs() ? other : one;
  }

  /** Where a session is and which one, without its key: that may be a secret. */
  static String where(HttpSession session) {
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
   * The same of a session that has no place here.
   *
   * @param key with positions, if its service has some
   */
  private static String lost(HttpSession session, @Nullable HttpKey key) {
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
        .orElseGet(() -> where(session));
  }

  /**
   * Whether Pound has a session as new as the cluster has it. A newer one in Pound wins, whatever
   * its backend; of equally old ones the cluster's backend does. Pound keeps whole seconds.
   */
  static boolean asNew(HttpSession there, HttpSession wanted) {
    return asNew(there, wanted, wanted);
  }

  private static boolean asNew(HttpSession there, HttpSession session, @Nullable HttpSession here) {
    long ahead = seconds(there) - seconds(session);
    return ahead > 0 || (ahead == 0 && here != null && there.backend() == here.backend());
  }

  private static long seconds(HttpSession session) {
    return Math.floorDiv(session.lastAccessMs(), 1000L);
  }
}
