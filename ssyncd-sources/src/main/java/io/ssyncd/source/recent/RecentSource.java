package io.ssyncd.source.recent;

import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.node.Figure;
import io.ssyncd.node.Intake;
import io.ssyncd.node.SessionSource;
import io.ssyncd.node.StandbyIntake;
import io.ssyncd.session.Feed;
import io.ssyncd.source.polled.PollSchedule;
import io.ssyncd.source.polled.SourceHealth;
import io.ssyncd.source.polled.StandbyAdapter;
import io.ssyncd.source.polled.WriteBack;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reports what happens in this host's xt_recent tables, by looking at them again and again: the
 * kernel tells nobody. New clients show in conntrack events as well; these are a reason to look, no
 * more, see {@link ConntrackEvents}.
 *
 * <p>Changes are found among the raw stamps of this host, and a stamp is translated once, when it
 * is news: translating it again could differ by a tick. A row that vanishes from a table was taken
 * out of it, be it the last, and is a deletion, once two looks have missed it. A table that is gone
 * lost the rules that named it, and one that was made anew got them back: both are accidents.
 * Nothing is deleted then; the node is asked to write the table back, at most once in {@link
 * WriteBack#PAUSE}. Where a policy says how long entries count, those of the cluster whose time is
 * over leave it once the kernel holds them no longer, see {@link Expiry}.
 */
public final class RecentSource implements SessionSource {
  private final KernelTables tables;
  private final SourceHealth health = new SourceHealth();
  private final WriteBack writeBack = new WriteBack();
  private final ConntrackEvents newFlows;
  private final SilentConntrack silence;
  private volatile @Nullable RecentSession session;
  private volatile boolean standby;

  /** A source that is not started yet. */
  public RecentSource(KernelTables tables) {
    this.tables = tables;
    this.newFlows = new ConntrackEvents(tables.config().conntrack(), health);
    this.silence = new SilentConntrack(newFlows::silent, health, SilentConntrack.SWITCH);
  }

  @Override
  public Feed feed() {
    return Feed.RECENT;
  }

  @Override
  public synchronized void start(Intake intake) {
    run(new RecentSession(tables, intake, health, writeBack, silence), Mode.INGEST);
  }

  @Override
  public boolean supportsStandby() {
    return true;
  }

  /** The counters and warnings of the source describe ingesting, so standby mode has its own. */
  @Override
  public synchronized void startStandby(StandbyIntake intake, long sinceMs) {
    Intake packets = new StandbyAdapter(intake, sinceMs, record -> true);
    run(
        new RecentSession(tables, packets, new SourceHealth(), new WriteBack(), silence),
        Mode.STANDBY);
  }

  private void run(RecentSession started, Mode mode) {
    stop();
    standby = mode == Mode.STANDBY;
    session = started;
    Threads.startDaemon("recent-source", started);
    newFlows.start(started::hint);
  }

  @Override
  public synchronized void stop() {
    newFlows.stop();
    RecentSession current = session;
    if (current != null) {
      current.stop();
      session = null;
    }
  }

  @Override
  public synchronized void resync() {
    RecentSession current = session;
    if (current != null) {
      current.resync();
    }
  }

  /**
   * A table was emptied on an operator's word: the cluster is to hold nothing of it, whatever of it
   * is on its way there. The table's lock is held. Does nothing on a stopped source.
   */
  public synchronized void cleared(String table) {
    RecentSession current = session;
    if (current != null) {
      current.cleared(table);
    }
  }

  /** What the tables' clock, the events of new flows and the looks are like now. Never blocks. */
  public List<Figure> figures() {
    List<Figure> all = new ArrayList<>();
    JiffiesClock clock = tables.clock();
    clock
        .errorNanos()
        .ifPresent(
            nanos ->
                all.add(
                    Figure.gauge(
                        "jiffies_error_seconds",
                        "Maximum error when jiffies are converted to wall-clock time, not counting"
                            + " the rounding to one kernel tick.",
                        nanos / 1e9)));
    all.add(
        Figure.counter(
            "jiffies_calibrations",
            "Number of calibrations of the jiffies counter against the system clock. More than one"
                + " indicates a clock jump.",
            clock.calibrations()));
    all.add(
        Figure.gauge(
            "conntrack_running",
            "1 if the conntrack program that reports new flows is running, otherwise 0.",
            newFlows.running() ? 1 : 0));
    all.add(
        Figure.counter(
            "conntrack_hints",
            "Number of times that a new flow reported by conntrack requested a scan of the"
                + " xt_recent tables ahead of schedule.",
            newFlows.hints()));
    all.add(
        Figure.counter(
            "conntrack_restarts",
            "Number of times that the conntrack program exited unexpectedly or failed to start.",
            newFlows.restarts()));
    RecentSession current = session;
    PollSchedule.Pace pace = current == null ? PollSchedule.Pace.NONE : current.pace();
    all.add(
        Figure.counter(
            "recent_looks",
            "Number of scans of xt_recent tables for changes to replicate.",
            health.looks()));
    all.add(
        Figure.gauge(
            "recent_look_seconds",
            "CPU time for one scan of the xt_recent table that is slowest to scan.",
            pace.costNanos() / 1e9));
    all.add(
        Figure.gauge(
            "recent_pause_seconds",
            "Interval between two scans of the xt_recent table that is slowest to scan.",
            pace.pauseNanos() / 1e9));
    return all;
  }

  @Override
  public SourceStatus status() {
    // A stopped source does not look: what was wrong when it last did may be over.
    boolean stopped = session == null || standby;
    return new SourceStatus(
        stopped ? areThere() : health.connected(),
        health.events(),
        tables.malformed(),
        stopped ? List.of() : health.warnings());
  }

  /** On a follower as well an operator wants to know whether there is a kernel to write to. */
  private boolean areThere() {
    try {
      List<String> unused = tables.names();
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  private enum Mode {
    INGEST,
    STANDBY
  }
}
