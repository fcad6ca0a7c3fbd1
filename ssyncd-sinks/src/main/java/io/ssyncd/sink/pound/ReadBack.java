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
 * Compares Pound's sessions after a write with the sessions that were written. The dump provides
 * keys, backends and timestamps. If configured, poundctl independently provides keys and backends,
 * and a session must then be in its list regardless of the dump.
 *
 * @param mirror Pound's sessions according to the dump and later events
 * @param listing the result of poundctl, or null if it was not used
 * @param config determines which sessions have expired in the meantime
 */
record ReadBack(
    Mirror mirror, Dump after, @Nullable Listing listing, @Nullable FarmConfig config, long nowMs) {

  /** Counts a written session as applied, mismatched or expired. */
  void judge(HttpSession wanted, ScopeReport.Tally tally) {
    HttpSession there = mirror.get(wanted.key(), after);
    boolean asNew = there != null && WritePlan.asNew(there, wanted);
    Long listed = listing == null ? null : listing.backend(wanted.key());
    boolean present = listed == null ? there != null : listed != Listing.NOWHERE;
    if (!present) {
      missing(wanted, listed != null, tally);
    } else if (there != null && !asNew) {
      tally.mismatched(
          "after the write, Pound's copy of the session differs from the replicated one: "
              + WritePlan.where(wanted));
    } else if (listed != null && listed != (there == null ? wanted : there).backend()) {
      tally.mismatched(
          "poundctl lists the session on the unexpected backend "
              + listed
              + ": "
              + WritePlan.where(wanted));
    } else {
      tally.applied(1);
    }
  }

  private void missing(HttpSession wanted, boolean byTool, ScopeReport.Tally tally) {
    boolean expired =
        config != null && config.refusal(wanted, nowMs).orElse(null) == Reason.EXPIRED;
    if (expired) {
      tally.refused(Reason.EXPIRED, () -> WritePlan.where(wanted));
    } else {
      tally.mismatched(
          (byTool
                  ? "poundctl does not list the session: "
                  : "the session is missing from Pound after the write: ")
              + WritePlan.where(wanted));
    }
  }

  /** Collects the backend that poundctl lists for each written session. */
  static final class Listing implements Poundctl.Sessions {
    private static final long NOWHERE = -1;

    private final String farm;
    private final Map<HttpKey, Long> backends = new HashMap<>();

    /** Creates a listing in which every written session starts as not listed. */
    Listing(String farm, List<HttpSession> written) {
      this.farm = farm;
      for (HttpSession session : written) {
        // poundctl cannot print longer keys, so they are not checked.
        if (session.key().key().length() <= Poundctl.MAX_KEY_BYTES) {
          backends.put(session.key(), NOWHERE);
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
     * Returns the listed backend index, {@link #NOWHERE} if poundctl did not list the session, or
     * null if the key is not checked.
     */
    @Nullable Long backend(HttpKey key) {
      return backends.get(key);
    }
  }
}
