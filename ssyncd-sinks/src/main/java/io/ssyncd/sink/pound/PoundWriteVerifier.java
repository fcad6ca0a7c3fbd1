package io.ssyncd.sink.pound;

import io.ssyncd.node.Reason;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.source.pound.Dump;
import io.ssyncd.source.pound.FarmConfig;
import io.ssyncd.source.pound.Mirror;
import io.ssyncd.source.pound.Poundctl;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Verifies that Pound holds the sessions that were just written to it. The check uses a session
 * dump, which lists keys, backends and timestamps. If poundctl is configured, each session must
 * also appear in the output of poundctl, which lists keys and backends.
 *
 * @param sessionsInPound Pound's sessions according to the dump and later events
 * @param listing the output of poundctl, or null if it was not used
 * @param config the farm's configuration, which determines the sessions that have expired since the
 *     write
 */
record PoundWriteVerifier(
    Mirror sessionsInPound,
    Dump dumpAfterWrite,
    @Nullable PoundctlListing listing,
    @Nullable FarmConfig config,
    long nowMs) {

  /**
   * Checks that Pound holds a session that was just written, and counts the result in the write
   * report as applied, mismatched or expired.
   */
  void verifyPoundHoldsSession(HttpSession wanted, ScopeReport.Tally tally) {
    HttpSession dumped = sessionsInPound.get(wanted.key(), dumpAfterWrite);
    boolean upToDate = dumped != null && PoundWritePlan.isUpToDate(dumped, wanted);
    Long listed = listing == null ? null : listing.listedBackendIndex(wanted.key());
    boolean present = listed == null ? dumped != null : listed != PoundctlListing.NOT_LISTED;
    if (!present) {
      reportSessionMissingAfterWrite(wanted, listed != null, tally);
    } else if (dumped != null && !upToDate) {
      tally.mismatched(
          "after the write, Pound's copy of the session differs from the replicated one: "
              + PoundWritePlan.describeSession(wanted));
    } else if (listed != null && listed != (dumped == null ? wanted : dumped).backend()) {
      tally.mismatched(
          "poundctl lists the session on the unexpected backend "
              + listed
              + ": "
              + PoundWritePlan.describeSession(wanted));
    } else {
      tally.applied(1);
    }
  }

  private void reportSessionMissingAfterWrite(
      HttpSession wanted, boolean checkedWithPoundctl, ScopeReport.Tally tally) {
    boolean expired =
        config != null && config.refusal(wanted, nowMs).orElse(null) == Reason.EXPIRED;
    if (expired) {
      tally.refused(Reason.EXPIRED, () -> PoundWritePlan.describeSession(wanted));
    } else {
      tally.mismatched(
          (checkedWithPoundctl
                  ? "poundctl does not list the session: "
                  : "the session is missing from Pound after the write: ")
              + PoundWritePlan.describeSession(wanted));
    }
  }

  /** Collects the backend that poundctl lists for each written session. */
  static final class PoundctlListing implements Poundctl.Sessions {
    private static final long NOT_LISTED = -1;

    private final String farm;
    private final Map<HttpKey, Long> backends = new HashMap<>();

    /** Each written session counts as missing until it appears in poundctl's output. */
    PoundctlListing(String farm, List<HttpSession> written) {
      this.farm = farm;
      for (HttpSession session : written) {
        // poundctl cannot print keys longer than this limit, so sessions with such keys are not
        // checked.
        if (session.key().key().length() <= Poundctl.MAX_KEY_BYTES) {
          backends.put(session.key(), NOT_LISTED);
        }
      }
    }

    @Override
    public void session(long listener, long service, Bytes key, long backend) {
      if (key.length() <= HttpKey.MAX_KEY_BYTES) {
        backends.computeIfPresent(
            new HttpKey(farm, listener, service, key), (known, before) -> backend);
      }
    }

    /**
     * Returns the index of the backend that poundctl listed for the session, or {@link #NOT_LISTED}
     * if poundctl did not list the session. Returns null if the session is not one of those being
     * verified.
     */
    @Nullable Long listedBackendIndex(HttpKey key) {
      return backends.get(key);
    }
  }
}
