package io.ssyncd.source.start;

import io.ssyncd.node.internal.HostClock;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.Staleness;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One start of a proxy or kernel table, and its first restore. The times are monotonic, because the
 * wall clock is often stepped soon after a boot. Thread-safe.
 */
public final class ProxyStart {
  private static final Logger log = LoggerFactory.getLogger(ProxyStart.class);
  private static final long NOT_YET = Long.MAX_VALUE;

  /** Creates the starts of one endpoint. Its own creation counts as the start of the daemon. */
  public static final class Factory {
    private final HostClock clock;
    private final LongSupplier recordClock;
    private final long daemonMs;

    /**
     * @param recordClock supplies the current time on the clock that timestamps the records
     */
    public Factory(HostClock clock, LongSupplier recordClock) {
      this.clock = clock;
      this.recordClock = recordClock;
      this.daemonMs = clock.steadyMillis();
    }

    public ProxyStart ago(long ageMs) {
      return new ProxyStart(this, clock.steadyMillis() - ageMs);
    }

    /** Returns a start after which no record is provisional. */
    public ProxyStart none() {
      return new ProxyStart(this, Staleness.NEVER);
    }

    /** Returns the host's boot, which is the earliest possible start of any local proxy. */
    public ProxyStart atBoot() {
      return atBoot(MemberRuntime.system());
    }

    /** Like {@link #atBoot()}, for the host of the given runtime. */
    public ProxyStart atBoot(MemberRuntime runtime) {
      try {
        return ago(runtime.uptime().toMillis());
      } catch (IOException | NumberFormatException e) {
        log.warn(
            "Cannot read /proc/uptime. Sessions that were created during the boot may replace"
                + " replicated ones: {}",
            e.toString());
        return none();
      }
    }
  }

  /** The first restore without a quorum, and the last use of the newest record that it had. */
  private record LocalRestore(long atMs, long newestUseMs, LongSupplier correctionMs) {}

  private final Factory host;
  private final long proxyMs;
  private volatile long restoredMs = NOT_YET;
  private volatile LocalRestore localRestore = new LocalRestore(NOT_YET, Staleness.NEVER, () -> 0);

  private ProxyStart(Factory host, long proxyMs) {
    this.host = host;
    this.proxyMs = proxyMs;
  }

  /** Returns whether the proxy started empty after this time of the records' clock. */
  public boolean isAfter(long recordMs) {
    return proxyMs != Staleness.NEVER
        && host.clock.steadyMillis() - proxyMs < host.recordClock.getAsLong() - recordMs;
  }

  /** Returns whether a write may still find provisional records. */
  public boolean awaitsRestore() {
    return proxyMs != Staleness.NEVER && restoredMs == NOT_YET;
  }

  /**
   * Returns whether a record with this last use needs to be compared with the replicated one. The
   * result is false from one window after the restore, when no queue holds an older record anymore.
   */
  public boolean mayBeProvisional(long localUseMs) {
    return proxyMs != Staleness.NEVER
        && restoredMs > host.clock.steadyMillis() - Staleness.START_WINDOW.toMillis()
        && isProvisional(localUseMs, Long.MAX_VALUE);
  }

  /**
   * Returns whether a local record is {@link Staleness#PROVISIONAL}. The caller must check that the
   * replicated record is unexpired and that its backend is usable.
   */
  public boolean isProvisional(long localUseMs, long replicatedUseMs) {
    // A replica without a quorum may have lacked the newest records, so it restored only the
    // others.
    LocalRestore local = localRestore;
    long receivedMs = replicatedUseMs <= local.newestUseMs() ? local.atMs() : restoredMs;
    long ageMs = host.recordClock.getAsLong() - localUseMs;
    return Staleness.judge(
            Staleness.Use.at(host.clock.steadyMillis() - ageMs),
            /* replicated= */ true,
            Staleness.NEVER,
            Staleness.NEVER,
            new Staleness.Start(proxyMs, host.daemonMs, receivedMs))
        == Staleness.PROVISIONAL;
  }

  /**
   * Returns how much older the records looked to the restore without a quorum than they do now.
   * That restore may have used a guess of the cluster time.
   */
  public long correctionSinceLocalRestoreMs() {
    return localRestore.correctionMs().getAsLong();
  }

  /** Records that a write has brought the given farms, tables or maps up to date. */
  public synchronized void onRestored(TableView state, Predicate<Scope> scopes) {
    if (!awaitsRestore()) {
      return;
    }
    long nowMs = host.clock.steadyMillis();
    if (!state.isLastKnown()) {
      restoredMs = nowMs;
    } else if (localRestore.atMs() == NOT_YET
        && nowMs < new Staleness.Start(proxyMs, host.daemonMs, NOT_YET).provisionalUntilMs()) {
      long newestUseMs = Staleness.NEVER;
      LongSupplier correctionMs = () -> 0;
      for (Scope scope : state.counts().keySet().stream().filter(scopes).toList()) {
        long aheadMs = state.storedTimeAheadMs(scope.kind());
        correctionMs = () -> aheadMs - state.storedTimeAheadMs(scope.kind());
        for (SessionRecord record : state.records(scope)) {
          newestUseMs = Math.max(newestUseMs, record.usedMs());
        }
      }
      localRestore = new LocalRestore(nowMs, newestUseMs, correctionMs);
    }
  }
}
