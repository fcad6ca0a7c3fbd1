package io.ssyncd.source.pound;

import io.ssyncd.node.Intake;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Mutation;
import java.util.Collection;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Publishes Pound's session changes to the ingest queue, one at a time. It tracks whether
 * publishing is allowed, throttles last-access updates and delays deletions. Not thread-safe;
 * guarded by the lock of {@link PoundSource}.
 */
final class Reports {
  private static final Logger log = LoggerFactory.getLogger(Reports.class);

  /** The publisher's lifecycle state. */
  enum State {
    /** Ingest is stopped, and nothing is published. */
    STOPPED,
    /** The publisher is waiting for a dump of Pound's sessions. */
    WAITING,
    /** Each session change is published. */
    REPORTING,
    /** The ingest queue was full. Nothing is published until it has space again. */
    OVERFLOWED,
    /** Pound was restarted. Nothing is published until ingest is started again. */
    REPLACED
  }

  private final PoundLink link;
  private final PoundLinkConfig config;
  private final HeldDeletes held;
  private final DeletePolicy deletes;
  private @Nullable Intake intake;
  private @Nullable Intake lastIntake;
  private boolean passingOver;
  private State state = State.STOPPED;
  private Naming naming = new Naming.Positions();
  private long run;
  private long told;
  private long thinned;
  private long overflows;
  private long expired;
  private long notAdopted;
  private long nameless;

  Reports(PoundLink link) {
    this.link = link;
    this.config = link.config();
    this.held = new HeldDeletes(config.maxSessions());
    this.deletes = new DeletePolicy(link, held);
  }

  /**
   * Restarts publishing, or stops it if {@code to} is null. A new intake means that this member has
   * just become leader, so the {@code http.adopt} policy applies to Pound's existing sessions.
   */
  void begin(@Nullable Intake to) {
    run++;
    if (to != null && to != lastIntake) {
      passingOver = config.adopt() == Adopt.NEVER;
      notAdopted = 0;
      lastIntake = to;
    }
    intake = to;
    state = to == null ? State.STOPPED : State.WAITING;
    held.clear();
  }

  /** Suspends publishing because Pound was restarted. */
  void replaced() {
    state = State.REPLACED;
    held.clear();
  }

  /**
   * Called when the ingest queue has space again. Earlier changes may have been lost, so
   * uncommitted deletions are scheduled again.
   */
  void again() {
    if (state == State.OVERFLOWED) {
      state = State.WAITING;
    }
    held.tellAgain();
  }

  /**
   * Starts publishing changes with the given key format, so that a comparison with the replicated
   * state may begin.
   *
   * @return the ID of the current run, or null if publishing is not allowed in the current state
   */
  @Nullable Long reporting(Naming by) {
    if (state != State.WAITING && state != State.REPORTING) {
      return null;
    }
    naming = by;
    state = State.REPORTING;
    return run;
  }

  /** Returns the key format of published sessions: labels or positions. */
  Naming naming() {
    return naming;
  }

  /** Returns whether the run with the given ID is still current and is publishing changes. */
  boolean reporting(long sinceRun) {
    return run == sinceRun && state == State.REPORTING;
  }

  State state() {
    return state;
  }

  @Nullable Intake intake() {
    return intake;
  }

  HeldDeletes held() {
    return held;
  }

  /**
   * Publishes a local session if it is newer than the replicated one. Two kinds of session are
   * published only after their next change: those skipped because of {@code http.adopt = never},
   * and those that an operator removed from the cluster but that Pound cannot delete.
   *
   * @param leftover see {@link io.ssyncd.table.TableView#isLeftover}
   */
  void compare(Mirrored session, @Nullable HttpSession known, boolean leftover) {
    HttpSession now = session.session();
    if (leftover) {
      session.passedOver(now);
    }
    boolean newer = known == null || now.lastAccessMs() > known.lastAccessMs();
    if (!newer) {
      session.reported(known);
    } else if (!link.farm().expired(now, config.clock())) {
      adopt(session, known);
    }
  }

  private void adopt(Mirrored session, @Nullable HttpSession known) {
    if (passingOver) {
      session.passedOver(session.session());
      notAdopted++;
    }
    if (session.session().equals(session.passedOver())) {
      session.reported(known);
    } else {
      put(session);
    }
  }

  /** Called after all of Pound's sessions have been compared with the replicated state. */
  void compared() {
    if (passingOver && notAdopted > 0) {
      log.warn(
          "Farm {}: Pound already had {} sessions when this member became leader. Because"
              + " http.adopt = never, each is replicated only when its client sends another"
              + " request.",
          config.farm(),
          notAdopted);
    }
    passingOver = false;
  }

  /**
   * Returns how many existing sessions were skipped because of {@code http.adopt = never} when this
   * member became leader.
   */
  long notAdopted() {
    return intake == null ? 0 : notAdopted;
  }

  /** Counts Pound's reports of sessions that match no service in its configuration. */
  long nameless() {
    return nameless;
  }

  /**
   * Handles a session that Pound reported.
   *
   * @return false if the session is deferred to the next full comparison, which does not happen if
   *     leadership is lost first
   */
  boolean told(Mirrored session, boolean dumping) {
    held.cancel(session.session().key());
    if (state != State.REPORTING) {
      return state == State.OVERFLOWED;
    }
    // A dumped session that was never published may be older than the replicated one. The
    // comparison after the dump decides.
    if (dumping && session.reported() == null) {
      return false;
    }
    if (worthTelling(session, dumping)) {
      put(session);
    } else {
      thinned++;
    }
    return true;
  }

  private boolean worthTelling(Mirrored session, boolean dumping) {
    HttpSession before = session.reported();
    HttpSession now = session.session();
    if (before == null) {
      return true;
    }
    long moved = now.lastAccessMs() - before.lastAccessMs();
    if (before.backend() != now.backend()) {
      // Timestamps have one-second resolution. A dumped session with a different backend counts as
      // a change only if its timestamp is strictly newer.
      return !dumping || moved > 0;
    }
    long interval = config.thinning().intervalMs(link.farm().ttlMs(now.key()));
    // Publish a live event even if its timestamp went backwards, because the previous timestamp may
    // come from a clock that was ahead.
    return moved >= interval || !dumping && moved <= -interval;
  }

  /** Handles Pound's report that it deleted a session. */
  void deleted(HttpKey key, @Nullable Mirrored last) {
    if (gone(key, last)) {
      deletes.settle(key);
    }
  }

  /** Handles sessions that a dump showed to be no longer in Pound. */
  void absent(Collection<Mirrored> sessions) {
    List<Mirrored> early =
        sessions.stream().filter(session -> gone(session.session().key(), session)).toList();
    early.forEach(session -> deletes.settle(session.session().key()));
  }

  /**
   * Publishes, delays or ignores the deletion of a session. Returns true if the deletion was
   * delayed.
   */
  private boolean gone(HttpKey key, @Nullable Mirrored last) {
    if (intake == null || state == State.REPLACED || link.mirror().holds(key)) {
      return false;
    }
    if (deletes.take(key, last == null ? null : last.session())) {
      delete(key);
      return false;
    }
    return true;
  }

  /** Publishes the delayed deletions that are now due. */
  void tellDue() {
    held.due(config.clock().steadyMillis()).forEach(this::delete);
  }

  /**
   * Proposes the deletion of an expired session, unless a delayed deletion is already pending for
   * it.
   *
   * @param here the session's key in the local Pound, or null if the local Pound has no matching
   *     service
   */
  void expire(HttpKey replicated, @Nullable HttpKey here) {
    if (here == null || !held.holds(here)) {
      expired++;
      offer(new Mutation.Delete(replicated));
    }
  }

  /**
   * Moves a replicated session to a new key. An update or deletion that was published but is not
   * yet committed takes precedence; a deletion that is still delayed does not.
   *
   * @param here the session with the indexes that the local Pound uses
   * @param isKnown whether the replicated state already has an equally recent or newer session
   *     under the new key
   * @return false if the ingest queue is full
   */
  boolean move(HttpSession from, HttpSession here, HttpSession to, boolean isKnown) {
    Mirrored mirrored = link.mirror().mirrored(here.key());
    HttpSession told = mirrored == null ? null : mirrored.reported();
    HttpSession newest = told != null && isNewer(told, here) ? naming.session(told).orElse(to) : to;
    boolean done = isKnown || held.isTold(here.key());
    return (done || offer(new Mutation.Put(newest))) && offer(new Mutation.Delete(from.key()));
  }

  private static boolean isNewer(HttpSession told, HttpSession here) {
    long ahead = told.lastAccessMs() - here.lastAccessMs();
    return ahead > 0 || ahead == 0 && told.backend() != here.backend();
  }

  private void put(Mirrored session) {
    HttpSession now = session.session();
    HttpSession named = naming.session(link.time().notInFuture(now)).orElse(null);
    if (named == null) {
      nameless++; // The session's service or backend is not in pound.cfg.
    } else if (offer(new Mutation.Put(named))) {
      session.reported(now);
    }
  }

  private void delete(HttpKey key) {
    if (state != State.REPORTING) {
      return;
    }
    if (link.mirror().holds(key)) {
      held.cancel(key);
    } else {
      naming
          .key(key)
          .filter(named -> offer(new Mutation.Delete(named)))
          .ifPresentOrElse(named -> held.told(key), () -> held.cancel(key));
    }
  }

  private boolean offer(Mutation mutation) {
    if (intake == null) {
      return false;
    }
    if (intake.offer(mutation)) {
      told++;
      return true;
    }
    overflows++;
    state = State.OVERFLOWED;
    log.warn(
        "Farm {}: the queue of session changes waiting for the Raft log is full. A full resync will"
            + " follow when the queue drains.",
        config.farm());
    return false;
  }

  SourceCounters counters() {
    return new SourceCounters(
        told,
        thinned,
        overflows,
        expired,
        held.size(),
        config.maxSessions(),
        held.overflows(),
        held.returned(),
        held.massDropped());
  }
}
