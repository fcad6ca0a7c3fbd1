package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.peers.PeerDecoder;
import io.ssyncd.haproxy.peers.PeerProtocol;
import io.ssyncd.haproxy.peers.PeerSocket;
import io.ssyncd.haproxy.peers.ServerDictionary;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import java.util.function.BooleanSupplier;

/**
 * The I/O loop of one connection to HAProxy. The protocol does not identify the process, so every
 * connection counts as a new process. The link's thread and one {@link PeerWriter} share the
 * session and the socket under {@link #lock}.
 *
 * <p>Each turn of the loop reads one buffer, and then writes the {@link DueKeys}. A writer yields
 * to the loop after each chunk, so no ban waits for a whole read or write.
 */
final class PeerConnection {
  private static final long TICK_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

  /** Silence is counted in ticks, so that a pause of this JVM is not blamed on HAProxy. */
  private static final int MAX_SILENT_TICKS = 5;

  /** Bounds one turn's work on due keys to about a millisecond. */
  private static final int KEYS_PER_TURN = 512;

  /** Fair, so that a long write cannot starve the I/O loop. */
  final Lock lock;

  final PeerSession session;
  final MemberState member;

  /** Whether a {@link PeerWriter} is open, which postpones periodic reads. */
  volatile boolean writing;

  /** Whether a {@link KeyScan} is running, which also postpones them. */
  boolean scanning;

  /** How many tables HAProxy had announced when its first read stalled, or 0. */
  int stalledTables;

  private final Condition progress;
  private final PeerSocket socket;
  private final PeerDecoder decoder;
  private final ReadPacing pacing;
  private final PeriodicWork periodicWork;
  private final AtomicBoolean readRequested = new AtomicBoolean(true);
  private final ByteBuffer input = ByteBuffer.allocate(4 * PeerProtocol.MAX_MESSAGE_BYTES);
  private long nextTickNanos;
  private int silentTicks;
  private boolean closed;

  PeerConnection(PeerSocket socket, PeerSession session, ServerDictionary dictionary) {
    this.member = session.tables.member;
    this.nextTickNanos = nanoTime() + TICK_NANOS;
    this.pacing = new ReadPacing(nanoTime(), member.config.nowMs());
    this.lock = member.runtime.newLock();
    this.progress = lock.newCondition();
    this.socket = socket;
    this.session = session;
    this.periodicWork = new PeriodicWork(session);
    this.decoder = new PeerDecoder(session, dictionary);
  }

  private long nanoTime() {
    return member.runtime.nanoTime();
  }

  /**
   * Runs until the connection fails or the thread is interrupted. Returns normally if {@code
   * UnknownServerRecovery} needs a new connection.
   *
   * @param whileIdle called without a running write, after each full read and at each tick
   */
  void run(Runnable whileIdle) throws IOException, InterruptedException {
    try {
      boolean open = true;
      while (open) {
        open = exchangeAndWait(whileIdle);
      }
    } finally {
      lock.lock();
      try {
        closed = true;
        session.tables.onClosed();
        progress.signalAll();
      } finally {
        lock.unlock();
      }
    }
  }

  /** Returns false if a new connection is needed. */
  private boolean exchangeAndWait(Runnable whileIdle) throws IOException, InterruptedException {
    long waitNanos;
    boolean unsent;
    long pauseNanos;
    lock.lock();
    try {
      long readsBefore = session.completedReads();
      session.pausedAtMs =
          pacing.findPause(
              session.pausedAtMs,
              nanoTime() - nextTickNanos > TICK_NANOS,
              session.isReading(),
              nanoTime(),
              member.config.nowMs());
      if (!session.isReady()) {
        // The first read must begin before HAProxy's repeated updates are handled.
        startReadIfDue();
      }
      int bytes = receive();
      member.proposer.direct().flush();
      if (session.completedReads() == readsBefore) {
        startReadIfDue();
      }
      boolean ticked = tickIfDue();
      periodicWork.mark.saveIfConfirmed();
      // HAProxy repeats unacknowledged updates on the next connection. That is harmless if a full
      // read can date them, so those acknowledgements wait for the tick.
      if (ticked || writing || decoder.hasUndatedUpdates()) {
        acknowledge();
      }
      if ((ticked || session.completedReads() > readsBefore) && !writing) {
        whileIdle.run();
      }
      long now = nanoTime();
      waitNanos =
          Math.min(
              nextTickNanos - now,
              writing || !session.isReady()
                  ? Long.MAX_VALUE
                  : periodicWork.mark.startIfRequested(now));
      unsent = send(KEYS_PER_TURN);
      boolean idle = !writing && !session.isReading();
      // A new connection would forget which entries the transfer has damaged.
      if (idle && !session.tables.transfers.isChecking() && session.recovery.needsReconnect(now)) {
        return false;
      }
      if (idle) {
        waitNanos = readRequested.get() ? 0 : Math.min(waitNanos, nanosUntilPeriodicRead(now));
      }
      pauseNanos = pacing.pauseAfter(bytes, member.proposer.direct().isFlooded(), now);
      if (!idle || unsent || waitNanos <= pauseNanos) {
        pauseNanos = 0;
      }
      progress.signalAll();
    } finally {
      lock.unlock();
    }
    if (pauseNanos > 0) {
      // The socket rounds a timeout up to the next millisecond.
      socket.await(/* operations= */ 0, pauseNanos - 1);
    } else {
      socket.await(SelectionKey.OP_READ | (unsent ? SelectionKey.OP_WRITE : 0), waitNanos);
    }
    return true;
  }

  private int receive() throws IOException {
    int bytes = socket.read(input);
    if (bytes > 0) {
      // HAProxy also sends heartbeats during a first read that never ends.
      if (bytes > 2 * Short.BYTES || session.completedReads() > 0) {
        silentTicks = 0;
      }
      if (session.pausedAtMs == null) {
        session.tables.process.lastContactNanos = nanoTime();
      }
      decoder.decode(input.flip(), member.config.nowMs());
      input.compact();
    }
    return bytes;
  }

  /**
   * Sends what fits into the socket's buffer, and returns whether anything remains. Needs the lock.
   */
  private boolean send(int maxKeys) throws IOException {
    socket.send(session.encoder.pending());
    boolean more = session.writePending(maxKeys);
    socket.send(session.encoder.pending());
    member.proposer.direct().flush();
    Eraser.startIfDue(this);
    session.tables.out.deferred.startLookupIfDue(this);
    return more || session.encoder.pending().position() > 0;
  }

  /**
   * Writes a few due keys on the caller's thread, and leaves the rest to the link's. Never blocks.
   */
  void writeDueKeys() {
    boolean done = false;
    if (lock.tryLock()) {
      try {
        done = !closed && !send(KEYS_PER_TURN / 2);
      } catch (IOException closedByHaproxy) {
        // The bytes stay pending, so the link's thread fails too.
      } finally {
        lock.unlock();
      }
    }
    if (!done) {
      wakeUp();
    }
  }

  /**
   * Must precede a full read, after which HAProxy repeats unacknowledged updates. Needs the lock.
   */
  void acknowledge() {
    if (!session.isReading() && session.encoder.hasSpace()) {
      decoder.acknowledge(session.encoder);
    }
  }

  /** Sends on the writer's thread, which saves a thread switch per buffer. Needs the lock. */
  void sendWhatFits() {
    try {
      socket.send(session.encoder.pending());
    } catch (IOException closedByHaproxy) {
      // The bytes stay pending, so the link's thread fails too. It first reads HAProxy's last
      // updates or error message.
      wakeUp();
    }
  }

  /**
   * Returns whether a write may go ahead without waiting for its confirmation. That ends when
   * HAProxy has left a barrier unanswered for a whole tick, so that the status shows the lag. Needs
   * the lock.
   */
  boolean acceptsWriteAtOnce() {
    return !closed
        && !writing
        && silentTicks <= 1
        && session.isReady()
        && session.encoder.pending().position() == 0;
  }

  /**
   * Sends the encoded messages, and throws if the socket does not take them all. Needs the lock.
   */
  void sendAtOnce() throws IOException {
    if (send(KEYS_PER_TURN / 2)) {
      wakeUp();
      throw new IOException("HAProxy has not read the previous messages yet");
    }
  }

  private void startReadIfDue() {
    if (writing || session.isReading()) {
      return;
    }
    boolean requested = readRequested.getAndSet(false);
    if (!requested && nanosUntilPeriodicRead(nanoTime()) > 0) {
      return;
    }
    if (!requested && session.shouldScan()) {
      scanning = true;
      member.runtime.start("ssyncd-haproxy-scan", new KeyScan(this));
    } else {
      acknowledge();
      session.startRead(/* isPeriodic= */ true);
    }
  }

  private long nanosUntilPeriodicRead(long nowNanos) {
    return scanning ? Long.MAX_VALUE : session.schedule.nanosUntilNextRead(nowNanos);
  }

  private boolean tickIfDue() throws IOException {
    if (nanoTime() - nextTickNanos < 0) {
      return false;
    }
    if (++silentTicks > MAX_SILENT_TICKS) {
      stalledTables = session.completedReads() == 0 ? session.tables.sharedNames().size() : 0;
      throw new IOException("HAProxy does not respond");
    }
    session.encoder.control(PeerProtocol.HEARTBEAT);
    periodicWork.run(writing);
    nextTickNanos = nanoTime() + TICK_NANOS;
    return true;
  }

  /** Thread-safe. */
  void requestMark() {
    periodicWork.mark.request();
    wakeUp();
  }

  /** Saves the base for the next daemon, unless that would have to wait. */
  void onStopping() {
    if (lock.tryLock()) {
      try {
        if (!closed && !writing && session.isReady()) {
          periodicWork.mark.saveNow();
        }
      } finally {
        lock.unlock();
      }
    }
  }

  /** Starts a full read as soon as possible. Thread-safe; never blocks. */
  void requestRead() {
    readRequested.set(true);
    wakeUp();
  }

  void wakeUp() {
    socket.wakeUp();
  }

  /** Lets the I/O loop run until the condition holds. Needs the lock. */
  void await(BooleanSupplier condition) throws IOException, InterruptedException {
    if (!condition.getAsBoolean()) {
      wakeUp();
    }
    while (!closed && !condition.getAsBoolean()) {
      pacing.waiters++;
      try {
        progress.await();
      } finally {
        pacing.waiters--;
      }
    }
    requireOpen();
  }

  /** Needs the lock. The next connection reads a closed one's tables, so they must not change. */
  void requireOpen() throws PeerWriter.ConnectionClosedException {
    if (closed) {
      throw new PeerWriter.ConnectionClosedException(
          "the connection to HAProxy at " + member.config.peerText() + " was closed");
    }
  }
}
