package io.ssyncd.source.pound;

import io.ssyncd.node.HostClock;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Applies Pound's frames to the local copy of its sessions ({@link Mirror}), and notifies the
 * listener. Confined to the socket reader thread, except for the counters and the dump generation.
 */
final class FrameIntake {
  private final Mirror mirror;
  private final SentSessions sent;
  private final ReadBackSchedule readBack = new ReadBackSchedule();
  private final FarmFile farm;
  private final HostClock clock;
  private final PoundTime time;
  private volatile LinkListener listener = LinkListener.NONE;
  private volatile Consumer<HttpKey> whenGone = key -> {};
  private final AtomicLong generation = new AtomicLong();
  private final AtomicLong events = new AtomicLong();
  private final AtomicLong late = new AtomicLong();
  private final AtomicLong unexpected = new AtomicLong();
  private final AtomicLong traffic = new AtomicLong();
  private final AtomicLong global = new AtomicLong();

  FrameIntake(Mirror mirror, SentSessions sent, FarmFile farm, HostClock clock, PoundTime time) {
    this.mirror = mirror;
    this.sent = sent;
    this.farm = farm;
    this.clock = clock;
    this.time = time;
  }

  /** Sets the single listener for session events, replacing any previous listener. */
  void listen(LinkListener by) {
    listener = by;
  }

  /** Sets the single callback for sessions that Pound has deleted. The callback must not block. */
  void whenGone(Consumer<HttpKey> by) {
    whenGone = by;
  }

  /** Notifies the deletion callback that Pound no longer has the session. */
  void gone(HttpKey key) {
    whenGone.accept(key);
  }

  /**
   * Returns the generation number for a dump that is about to be requested. Sessions that Pound
   * reports from now on are tagged with this number.
   */
  long nextGeneration() {
    readBack.dumpRequested(System.nanoTime());
    return generation.incrementAndGet();
  }

  boolean isReadBackDue() {
    return readBack.isDue(mirror.size(), sent.size(), System.nanoTime());
  }

  long events() {
    return events.get();
  }

  /** Returns the number of session additions and updates that Pound reported outside dumps. */
  long traffic() {
    return traffic.get();
  }

  /**
   * Returns the number of reported sessions that were ignored because they had already exceeded
   * their TTL.
   */
  long late() {
    return late.get();
  }

  /** Returns the number of received frames of a type that Pound should never send. */
  long unexpected() {
    return unexpected.get();
  }

  /**
   * Returns the number of events that were ignored because they may belong to a service outside any
   * listener.
   */
  long global() {
    return global.get();
  }

  /**
   * Processes one frame from Pound.
   *
   * @param running the dump in progress, or null
   */
  void take(Frame frame, @Nullable WholeDump running) {
    events.incrementAndGet();
    if (frame instanceof Frame.Add add) {
      told(time.toCluster(add.session()), running, running != null ? Origin.DUMP : Origin.EVENT);
    } else if (frame instanceof Frame.Update update) {
      told(time.toCluster(update.session()), running, Origin.EVENT);
    } else if (frame instanceof Frame.Delete delete) {
      deleted(delete, running);
    } else {
      unexpected.incrementAndGet();
    }
  }

  private void told(HttpSession session, @Nullable WholeDump running, Origin origin) {
    if (Canary.is(session.key())) {
      if (running != null) {
        running.canary(session.key());
      }
      return;
    }
    if (running != null) {
      running.frame();
    } else {
      traffic.incrementAndGet();
    }
    PoundFarm read = farm.farm();
    if (read != null && read.mayBeGlobal(session)) {
      global.incrementAndGet();
      return;
    }
    // Pound dumps its sessions without a lock, so an expired session can arrive after its deletion
    // event.
    if (farm.expired(session, clock)) {
      late.incrementAndGet();
      return;
    }
    Mirrored held = mirror.put(session, generation.get());
    if (held != null) {
      listener.told(held, origin == Origin.DUMP);
    }
  }

  private void deleted(Frame.Delete frame, @Nullable WholeDump running) {
    HttpKey key = frame.key();
    if (running != null) {
      running.frame();
    }
    PoundFarm read = farm.farm();
    if (read != null && read.mayBeGlobal(frame, mirror.get(key))) {
      return;
    }
    if (!Canary.is(key)) {
      Mirrored reported = mirror.remove(key);
      listener.deleted(key, reported);
      classifyDeletion(reported == null ? null : reported.session(), sent.remove(key));
      gone(key);
    }
  }

  /**
   * Records whether a deletion was early or a normal expiry. An unknown session counts as expired,
   * because expired sessions are pruned from {@link #sent}.
   */
  private void classifyDeletion(@Nullable HttpSession reported, @Nullable HttpSession written) {
    if (isUnexpired(reported) || isUnexpired(written)) {
      readBack.deletedEarly();
    } else {
      readBack.expired(System.nanoTime());
    }
  }

  private boolean isUnexpired(@Nullable HttpSession session) {
    return session != null && !farm.expired(session, clock);
  }

  /** Whether Pound sent a session as part of a dump or because it changed. */
  private enum Origin {
    DUMP,
    EVENT
  }
}
