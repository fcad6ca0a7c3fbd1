package io.ssyncd.source.pound;

import io.ssyncd.node.HostClock;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * What a frame from Pound means: keeps the mirror and tells the listener. Belongs to the thread
 * that reads the link, but for its counters and the numbers of dumps.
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

  /** Who hears of what the frames mean; one at most. */
  void listen(LinkListener by) {
    listener = by;
  }

  /** Who hears which sessions Pound dropped; one at most, which returns at once. */
  void whenGone(Consumer<HttpKey> by) {
    whenGone = by;
  }

  /** Pound does not have that session any more. */
  void gone(HttpKey key) {
    whenGone.accept(key);
  }

  /** The number of a dump that is about to be asked for; what is told from now on carries it. */
  long nextGeneration() {
    readBack.dumpRequested(System.nanoTime());
    return generation.incrementAndGet();
  }

  boolean isReadBackDue() {
    return readBack.isDue(mirror.size(), sent.size(), System.nanoTime());
  }

  /** How many frames came. */
  long events() {
    return events.get();
  }

  /** How many sessions clients made or used: told of, but not because they were asked for. */
  long traffic() {
    return traffic.get();
  }

  /** How many additions were dropped because their session had outlived its TTL. */
  long late() {
    return late.get();
  }

  /** How many frames came that Pound does not send. */
  long unexpected() {
    return unexpected.get();
  }

  /** How many times Pound told what may be of a service outside of listeners. */
  long global() {
    return global.get();
  }

  /** Takes a frame; {@code running} is the dump under way. */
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
    // Pound walks its table unlocked: an addition can come after its deletion.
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

  /** An unknown session counts as expired, because expired ones are pruned from {@link #sent}. */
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
