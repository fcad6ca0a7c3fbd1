package io.ssyncd.source.pound;

import io.ssyncd.node.Intake;
import io.ssyncd.node.SessionSource;
import io.ssyncd.node.StandbyIntake;
import io.ssyncd.session.Feed;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.polled.RecentlyCreated;
import io.ssyncd.table.TableView;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports what a farm's Pound holds and what happens there: the difference to the table first, then
 * each change, refreshes thinned and early deletions held.
 *
 * <p>Three threads meet here: the node's, the one that reads the link, and the endpoint's worker.
 * One lock guards all state and is held for one session at a time; nothing is asked of the table by
 * the reading thread.
 */
public final class PoundSource implements SessionSource {
  private static final Logger log = LoggerFactory.getLogger(PoundSource.class);

  private final PoundLink link;
  private final Executor worker;
  private final Feed feed;
  private final Scope scope;
  private final PoundLinkConfig config;
  private final Object lock = new Object();
  private final ProcessBinding binding = new ProcessBinding();
  private final Reports reports;
  private final RecentlyCreated created = new RecentlyCreated();

  /** Stays in place while the source is started, for the events that {@link #reports} defers. */
  private @Nullable StandbyReports standby;

  /** The clock error for which a rewrite was last requested. Used by the worker only. */
  private OptionalLong rewriteRequestedAtError = OptionalLong.empty();

  /**
   * A source that is stopped.
   *
   * @param worker runs what the reading thread must not, one task at a time
   */
  public PoundSource(PoundLink link, Executor worker) {
    this.link = link;
    this.worker = worker;
    this.config = link.config();
    this.feed = Feed.farm(config.farm());
    this.scope = Scope.farm(config.farm());
    this.reports = new Reports(link);
    link.listen(new Listener());
  }

  @Override
  public Feed feed() {
    return feed;
  }

  @Override
  public void start(Intake to) {
    PoundConnection now = link.connected();
    synchronized (lock) {
      reports.begin(to);
      binding.begin(now == null ? null : now.peer().process(), link.written());
    }
    later(this::catchUp);
  }

  @Override
  public void stop() {
    synchronized (lock) {
      reports.begin(null);
      standby = null;
    }
  }

  /** With {@code http.adopt = never}, only what clients do on the leader enters the cluster. */
  @Override
  public boolean supportsStandby() {
    return config.adopt() != Adopt.NEVER;
  }

  @Override
  public void startStandby(StandbyIntake to, long sinceMs) {
    StandbyReports next = new StandbyReports(link, to, sinceMs, naming(to.readsLabels()), created);
    synchronized (lock) {
      reports.begin(null);
      standby = next;
    }
  }

  @Override
  public SessionRecord reconcile(SessionRecord local, SessionRecord replicated) {
    PoundFarm farm = link.farm().running();
    if (farm != null
        && replicated instanceof HttpSession held
        && created.isUnsettled(local.key(), local.usedMs())
        && farm.refusal(held, local.usedMs()) == null) {
      return new HttpSession(held.key(), held.backend(), held.address(), local.usedMs());
    }
    return local;
  }

  /** Keeps the naming of standby mode current, because the reading thread cannot ask for it. */
  private void renameStandby() {
    StandbyReports current;
    synchronized (lock) {
      current = standby;
    }
    if (current != null) {
      Naming now = naming(current.intake().readsLabels());
      synchronized (lock) {
        current.naming(now);
      }
    }
  }

  @Override
  public void resync() {
    synchronized (lock) {
      reports.again();
    }
    later(this::catchUp);
  }

  private void later(Runnable task) {
    try {
      worker.execute(task);
    } catch (RejectedExecutionException e) {
      log.debug(
          "Farm {}: skipped a background task because the connection to Pound is closing.",
          config.farm(),
          e);
    }
  }

  /** Whether this source speaks for that process; if not, says so once. */
  private boolean accepted(PeerProcess process) {
    Intake to;
    synchronized (lock) {
      to = reports.intake();
      if (to == null || reports.state() == Reports.State.REPLACED) {
        return false;
      }
      if (binding.accepts(process)) {
        return true;
      }
      reports.replaced();
    }
    log.warn(
        "Farm {}: Pound was restarted (new pid {}). Replication of the farm's changes is paused"
            + " until this member has restored the sessions to the new process.",
        config.farm(),
        process.pid());
    to.replaced();
    return false;
  }

  // ---- the worker ----

  /** Reports what differs, if what is known of Pound is up to date; else its next dump will. */
  private void catchUp() {
    PoundConnection now = link.connected();
    if (now == null || !accepted(now.peer().process())) {
      return;
    }
    Dump dump = now.lastDump();
    if (dump != null && dump.liveness() != Dump.Liveness.DEAF) {
      compare(naming(), dump.generation());
    }
  }

  /**
   * How to speak of its sessions. By positions also where nobody knows what its Pound has read:
   * they mean the same on most members, and the others refuse what has another address.
   */
  private Naming naming() {
    Intake to;
    synchronized (lock) {
      to = reports.intake();
    }
    return naming(to != null && to.readsLabels());
  }

  private Naming naming(boolean readsLabels) {
    PoundFarm running = link.farm().running();
    return running == null || !readsLabels ? new Naming.Positions() : new Naming.Labels(running);
  }

  /** Brings what the cluster has of this farm under the labels that it is told by. */
  private void relabel() {
    Intake to = speaking();
    if (to == null) {
      return;
    }
    Naming naming;
    synchronized (lock) {
      naming = reports.naming();
    }
    if (naming instanceof Naming.Labels labels) {
      Relabelling.of(
          labels.farm(),
          to.table(),
          to.table().records(scope),
          (from, here, now, isKnown) -> {
            synchronized (lock) {
              return reports.state() == Reports.State.REPORTING
                  && reports.move(from, here, now, isKnown);
            }
          });
    }
  }

  /**
   * Tells what Pound has and the table has not, or has older. Nothing is deleted here.
   *
   * <p>Only what that dump showed, or Pound told later. What the mirror has from before may be gone
   * from Pound, and deleted from the table with good reason; a dump that proves nothing leaves it
   * in the mirror all the same. If Pound still has it, its next event says so and is told then.
   */
  private void compare(Naming naming, long sinceDump) {
    Long run;
    Intake to;
    synchronized (lock) {
      // From here on the reading thread tells changes itself, so that none falls between.
      run = reports.reporting(naming);
      to = reports.intake();
    }
    if (run == null || to == null) {
      return;
    }
    relabel(); // first, so that what is newer here comes after it
    TableView table = to.table();
    for (HttpKey key : link.mirror().keys()) {
      HttpSession known = naming.known(table, key);
      HttpSession found = known == null ? link.mirror().get(key) : null;
      boolean leftover =
          found != null && naming.session(found).filter(table::isLeftover).isPresent();
      synchronized (lock) {
        if (!reports.reporting(run)) {
          return;
        }
        Mirrored session = link.mirror().mirrored(key);
        if (session == null) {
          continue; // Pound told meanwhile that it is gone
        }
        if (session.generation() < sinceDump) {
          session.reported(null); // nobody knows what the table has of it
        } else {
          reports.compare(session, known, leftover && session.session().equals(found));
        }
      }
    }
    synchronized (lock) {
      if (reports.reporting(run)) {
        reports.compared();
      }
    }
  }

  /**
   * Tells held deletions that are due, and forgets those that the table has made. To be called some
   * times a second, by the worker.
   */
  public void tick() {
    requestRewriteAfterClockStep();
    renameStandby();
    speakAsIsDueNow();
    Intake to = speaking();
    if (to == null) {
      return;
    }
    List<HttpKey> unconfirmed;
    Naming naming;
    synchronized (lock) {
      reports.tellDue();
      naming = reports.naming();
      unconfirmed = reports.held().unconfirmed();
    }
    TableView table = to.table();
    for (HttpKey key : unconfirmed) {
      if (naming.key(key).map(table::get).isEmpty()) {
        synchronized (lock) {
          reports.held().confirmed(key);
        }
      }
    }
  }

  /** Has the leader rewrite its Pound like a restarted one, once for each step of the clock. */
  private void requestRewriteAfterClockStep() {
    if (!link.time().needsRewrite()) {
      rewriteRequestedAtError = OptionalLong.empty();
      return;
    }
    OptionalLong error = OptionalLong.of(link.time().errorMs());
    Intake to = error.equals(rewriteRequestedAtError) ? null : speaking();
    if (to == null) {
      return;
    }
    rewriteRequestedAtError = error;
    synchronized (lock) {
      if (reports.intake() == null) {
        return;
      }
      reports.replaced();
    }
    log.warn(
        "Farm {}: this host's clock stepped forward, so Pound would expire its sessions early."
            + " Rewriting them from the replicated state.",
        config.farm());
    to.replaced();
  }

  /** All members read labels now, or it has come to be known what its Pound has read. */
  private void speakAsIsDueNow() {
    Naming now = naming();
    boolean changed;
    synchronized (lock) {
      changed = reports.state() == Reports.State.REPORTING && !reports.naming().equals(now);
    }
    if (changed) {
      catchUp();
    }
  }

  /** Proposes the removal of what outlived its TTL and no Pound deletes. Worker only. */
  public void expire() {
    Intake to = speaking();
    if (to == null) {
      return;
    }
    ExpirySweep sweep = new ExpirySweep(link.farm(), link.mirror(), config);
    List<HttpKey> outlived = sweep.outlived(to.table().records(scope));
    if (sweep.spared() > 0) {
      log.info(
          "Farm {}: postponed the expiry of {} sessions. This host's clock stepped forward, so they"
              + " may be younger than they appear.",
          config.farm(),
          sweep.spared());
    }
    for (HttpKey key : outlived) {
      synchronized (lock) {
        if (reports.state() != Reports.State.REPORTING) {
          return;
        }
        if (sweep.stillOutlived(key)) {
          reports.expire(key, sweep.here(key));
        }
      }
    }
    relabel();
  }

  /**
   * The intake, while this source knows what its Pound does: connected to the right process, which
   * is not deaf. A deaf or absent Pound neither deletes nor expires anything.
   */
  private @Nullable Intake speaking() {
    PoundConnection now = link.connected();
    Dump dump = now == null ? null : now.lastDump();
    if (dump == null || dump.liveness() == Dump.Liveness.DEAF) {
      return null;
    }
    synchronized (lock) {
      return reports.state() == Reports.State.REPORTING ? reports.intake() : null;
    }
  }

  // ---- anybody ----

  @Override
  public SourceStatus status() {
    LinkStatus now = link.status();
    return new SourceStatus(now.connected(), now.events(), now.malformed(), now.warnings());
  }

  @Override
  public boolean isDeaf() {
    PoundConnection now = link.connected();
    Dump dump = now == null ? null : now.lastDump();
    return dump != null && dump.liveness() == Dump.Liveness.DEAF;
  }

  @Override
  public long notAdopted() {
    synchronized (lock) {
      return reports.notAdopted();
    }
  }

  @Override
  public long traffic() {
    return link.traffic();
  }

  /** Whether it tells each change: it is started and has seen what its Pound holds. */
  public boolean reporting() {
    synchronized (lock) {
      return reports.state() == Reports.State.REPORTING;
    }
  }

  /**
   * Counts Pound's reports of sessions that cannot be replicated because their service is unknown.
   */
  public long untold() {
    synchronized (lock) {
      return reports.nameless() + link.global();
    }
  }

  /** What it has done; for metrics. */
  public SourceCounters counters() {
    synchronized (lock) {
      return reports.counters();
    }
  }

  /** What the link tells. */
  private final class Listener implements LinkListener {
    @Override
    public void connected(PeerProcess process) {
      boolean unused = accepted(process);
      later(PoundSource.this::renameStandby);
    }

    @Override
    public void told(Mirrored session, boolean dumping) {
      synchronized (lock) {
        if (!reports.told(session, dumping) && standby != null) {
          standby.told(session, dumping);
        }
      }
    }

    @Override
    public void deleted(HttpKey key, @Nullable Mirrored last) {
      synchronized (lock) {
        reports.deleted(key, last);
        if (standby != null && last != null) {
          standby.deleted(last.session());
        }
      }
    }

    @Override
    public void dumped(Dump dump, List<Mirrored> absent) {
      catchUp();
      synchronized (lock) {
        reports.absent(absent);
      }
    }
  }
}
