package io.ssyncd.source.pound;

import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.SessionRecord;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Finds sessions that outlived TTL, thinning interval and the longest wait for Pound's sweep, see
 * {@link PoundLinkConfig.Expiry}: no Pound will delete them any more, for the one that held them
 * died, or its notice was lost. Sessions of services that the farm has no longer wait for them to
 * come back, see {@link FarmFile#absentMs}. So do all while nobody knows what Pound has read, and
 * what that Pound holds does not expire here then. Without a configuration nothing does.
 */
final class ExpirySweep {
  /** The most removals of one look; the rest waits for the next. */
  static final int MAX_REMOVALS = 10_000;

  private final FarmFile farm;
  private final Mirror mirror;
  private final PoundLinkConfig config;
  private final long nowMs;
  private int spared;

  ExpirySweep(FarmFile farm, Mirror mirror, PoundLinkConfig config) {
    this.farm = farm;
    this.mirror = mirror;
    this.config = config;
    this.nowMs = config.clock().clusterMillis();
  }

  /** How many only look outlived, or may, because the clock was set forward. */
  int spared() {
    return spared;
  }

  /** The keys of those among the table's records, at most {@link #MAX_REMOVALS}. */
  List<HttpKey> outlived(List<SessionRecord> records) {
    List<HttpKey> keys = new ArrayList<>();
    for (SessionRecord record : records) {
      HttpSession session = (HttpSession) record;
      if (outlived(session) && stillOutlived(session.key())) {
        keys.add(session.key());
        if (keys.size() >= MAX_REMOVALS) {
          break;
        }
      }
    }
    return keys;
  }

  /** False if Pound has since reported a use, which may not have reached the table yet. */
  boolean stillOutlived(HttpKey key) {
    HttpKey here = here(key);
    HttpSession told = here == null ? null : mirror.get(here);
    return told == null || farm.running() != null && outlived(told);
  }

  /** The key that Pound knows a session by; null if it has no place there. */
  @Nullable HttpKey here(HttpKey key) {
    PoundFarm read = farm.running();
    return read == null ? key : read.positions(key);
  }

  private boolean outlived(HttpSession session) {
    long ttl = farm.ttlMs(session.key());
    if (ttl <= 0) {
      ttl = farm.absentMs();
    }
    if (ttl <= 0) {
      return false;
    }
    long life = ttl + config.thinning().intervalMs(ttl) + config.expiry().grace().toMillis();
    if (session.lastAccessMs() + life >= nowMs) {
      return false;
    }
    boolean spare = config.clock().wasSetForwardWithin(life);
    spared += spare ? 1 : 0;
    return !spare;
  }
}
