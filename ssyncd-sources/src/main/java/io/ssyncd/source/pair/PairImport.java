package io.ssyncd.source.pair;

import io.ssyncd.node.HostClock;
import io.ssyncd.node.Intake;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Turns the legacy master's frames into mutations of the replicated state. The newer version of a
 * record wins. Clear frames are ignored, because the master sends one whenever its connection to
 * Pound opens or closes. Deletions are delayed (see {@link HeldRemovals}), and are discarded if the
 * cluster has a newer record.
 *
 * <p>Used by one thread, which blocks while the ingest queue is full.
 */
final class PairImport {
  /** The maximum number of record keys that are tracked for the import statistics. */
  static final int MAX_TRACKED = 1 << 19;

  private static final int MAX_HELD = 1 << 17;
  private static final long PAUSE_NANOS = 5_000_000;

  private final Intake into;
  private final BooleanSupplier over;
  private final ImportOptions options;
  private final HostClock clock;
  private final MasterJiffies jiffies;
  private final KeptSessions kept;
  private final ImportedSessions sessions;
  private final ImportedEntries entries;
  private final HeldRemovals held = new HeldRemovals(MAX_HELD);
  private final Taken taken = new Taken(MAX_TRACKED);
  private int connection;
  private long clears;

  /**
   * @param over returns true once the intake is permanently closed
   */
  PairImport(Intake into, BooleanSupplier over, ImportOptions options, HostClock clock) {
    this.into = into;
    this.over = over;
    this.options = options;
    this.clock = clock;
    this.jiffies = new MasterJiffies(options.jiffiesPerSecond());
    this.kept = new KeptSessions(into, options.places());
    this.sessions = new ImportedSessions(kept, options, clock);
    this.entries = new ImportedEntries(into.table(), clock, jiffies);
  }

  void connected() {
    connection++;
    entries.connected(connection);
  }

  /** Returns the number of connections to the legacy master so far. */
  int connections() {
    return connection;
  }

  /**
   * Discards the pending deletions, because they may be a symptom of the master's failure, and
   * replicates deferred entries.
   */
  void disconnected() throws ImportOverException {
    keepAllHeld();
    settle();
  }

  void keepAllHeld() {
    for (SessionKey key : held.due(Long.MAX_VALUE)) {
      tally(key).kept++;
    }
    int unused = held.dropAll();
  }

  /**
   * Processes one frame.
   *
   * @param live true for a live change, false for a frame of the initial dump
   */
  void take(PairFrame frame, boolean live) throws ImportOverException {
    if (frame instanceof PairFrame.Session session) {
      sessions.tally.frames++;
      session(session, live);
    } else if (frame instanceof PairFrame.Entry entry) {
      entries.tally.frames++;
      entry(entry, live);
    } else if (frame instanceof PairFrame.SessionGone gone) {
      sessions.tally.frames++;
      gone(gone.key(), sessions.isOver(gone.key()) ? Deletion.IMMEDIATE : Deletion.DELAYED);
    } else if (frame instanceof PairFrame.EntryGone gone) {
      entries.tally.frames++;
      gone(gone.key(), Deletion.DELAYED);
    } else if (frame instanceof PairFrame.FarmCleared) {
      clears++;
    } else if (frame instanceof PairFrame.Refused refused) {
      Tally of = refused.type() == PairFormat.TYPE_RECENT ? entries.tally : sessions.tally;
      of.frames++;
      of.refused(refused.reason());
    } else {
      sessions.tally.frames++;
      sessions.tally.refused("not-from-a-master");
    }
  }

  private void session(PairFrame.Session frame, boolean live) throws ImportOverException {
    HttpKey key = frame.session().key();
    returned(key);
    HttpSession session = sessions.take(frame, live);
    if (session == null) {
      known(key);
      return;
    }
    offer(ImportedSessions.put(session));
    count(key);
  }

  private void entry(PairFrame.Entry frame, boolean live) throws ImportOverException {
    returned(frame.key());
    String objection = entries.objection(frame);
    if (objection != null) {
      entries.tally.refused(objection);
      return;
    }
    if (!live && entries.hold(frame)) {
      return;
    }
    tell(frame.key(), entries.take(frame, live));
  }

  private void tell(RecentKey key, @Nullable RecentEntry entry) throws ImportOverException {
    if (entry != null) {
      offer(new Mutation.Put(entry));
      count(key);
    } else {
      known(key);
    }
  }

  private void returned(SessionKey key) {
    if (held.cancel(key)) {
      tally(key).kept++;
    }
  }

  private void count(SessionKey key) {
    if (taken.add(key, connection)) {
      tally(key).added++;
    } else {
      tally(key).updated++;
    }
  }

  /**
   * Tracks a record whose frame needed no mutation, if the record was imported earlier or the
   * cluster already has it.
   */
  private void known(SessionKey key) {
    if (taken.contains(key) || kept.get(key) != null) {
      boolean unused = taken.add(key, connection);
    }
  }

  private void gone(SessionKey key, Deletion deletion) throws ImportOverException {
    boolean waits = key instanceof RecentKey recent && entries.has(recent);
    if (kept.get(key) == null && !taken.contains(key) && !waits) {
      tally(key).unchanged++;
      return;
    }
    if (deletion == Deletion.IMMEDIATE) {
      remove(key);
    } else {
      held.hold(key, clock.steadyMillis() + options.deleteHold().toMillis(), knownMs(key));
    }
  }

  /**
   * Returns the record's latest use that the legacy master can have known of when it deleted the
   * record.
   */
  private long knownMs(SessionKey key) {
    OptionalLong told =
        key instanceof HttpKey http ? sessions.toldMs(http) : entries.toldMs((RecentKey) key);
    SessionRecord there = kept.get(key);
    return told.orElseGet(() -> there == null ? clock.millis() : usedMs(there));
  }

  /**
   * Returns whether this cluster has seen the record in use more recently than the legacy master
   * did.
   */
  private boolean isOurs(SessionKey key) {
    SessionRecord there = kept.get(key);
    return there != null && usedMs(there) > held.knownMs(key);
  }

  private static long usedMs(SessionRecord record) {
    // Imported xt_recent times are accurate only to a second, so subtract that tolerance.
    return record instanceof HttpSession session
        ? session.lastAccessMs()
        : ((RecentEntry) record).lastSeenMs() - ImportedEntries.TOLERANCE_MS;
  }

  private void remove(SessionKey key) throws ImportOverException {
    offer(new Mutation.Delete(kept.key(key)));
    taken.remove(key);
    tally(key).removed++;
    if (key instanceof RecentKey recent) {
      entries.remove(recent);
    } else {
      sessions.remove((HttpKey) key);
    }
  }

  /**
   * Applies the pending deletions whose delay has elapsed. Must be called several times a second.
   */
  void tick() throws ImportOverException {
    for (SessionKey key : held.due(clock.steadyMillis())) {
      Part part = Part.of(key);
      int waiting = held.waiting(part);
      if (waiting == 0) {
        continue;
      }
      if (waiting > 1 && taken.count(part) <= waiting) {
        tally(key).kept += held.drop(part);
      } else if (isOurs(key)) {
        held.done(key);
        tally(key).kept++;
      } else {
        held.done(key);
        remove(key);
      }
    }
  }

  void told() throws ImportOverException {
    entries.told();
    settle();
  }

  /**
   * Replicates the deferred xt_recent entries, and the entries whose estimated times have been
   * corrected.
   */
  void settle() throws ImportOverException {
    for (RecentKey key : entries.waiting()) {
      tell(key, entries.take(key));
    }
    for (RecentEntry entry : entries.retold()) {
      offer(new Mutation.Put(entry));
    }
  }

  /**
   * Submits a mutation, blocking while the ingest queue is full. The master's socket is not read
   * meanwhile, so nothing is lost.
   */
  private void offer(Mutation mutation) throws ImportOverException {
    while (!into.offer(mutation)) {
      if (over.getAsBoolean() || Thread.currentThread().isInterrupted()) {
        throw new ImportOverException();
      }
      LockSupport.parkNanos(PAUSE_NANOS);
    }
  }

  private Tally tally(SessionKey key) {
    return key instanceof HttpKey ? sessions.tally : entries.tally;
  }

  long clears() {
    return clears;
  }

  Taken taken() {
    return taken;
  }

  ImportReport.Time time() {
    return new ImportReport.Time(
        jiffies.rate(), jiffies.measuredRate(), jiffies.isAnchored(), sessions.lagMs());
  }

  SortedMap<Kind, ImportReport.Counts> counts() {
    SortedMap<Kind, ImportReport.Counts> counts = new TreeMap<>();
    long heldEntries =
        held.due(Long.MAX_VALUE).stream().filter(key -> key instanceof RecentKey).count();
    counts.put(Kind.HTTP, sessions.tally.counts(held.size() - heldEntries));
    counts.put(Kind.RECENT, entries.tally.counts(heldEntries));
    return counts;
  }

  /** When a record that the legacy master has deleted is deleted from the cluster. */
  private enum Deletion {
    /** The record has reached the end of its lifetime. */
    IMMEDIATE,
    /** The deletion is held back for the configured time. */
    DELAYED
  }
}
