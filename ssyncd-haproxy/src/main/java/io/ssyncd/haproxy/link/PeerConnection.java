package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.active.ChangeProposer;
import io.ssyncd.haproxy.peers.PeerDecoder;
import io.ssyncd.haproxy.peers.PeerProtocol;
import io.ssyncd.haproxy.peers.PeerSocket;
import io.ssyncd.haproxy.peers.ServerDictionary;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.StickEntryCodec;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.haproxy.table.ChangePublisher;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.log.concurrent.GracePeriod;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.net.SocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import java.util.function.BooleanSupplier;

/**
 * The I/O loop of one connection to HAProxy. The protocol does not identify the process, so every
 * connection counts as a new process. The link's thread and one {@link PeerWriter} share the
 * session under {@link #lock}.
 *
 * <p>HAProxy holds back its updates during a full read. In active-active mode, the periodic read
 * therefore runs only every 2 s, plus 1 s for every 400 entries.
 */
final class PeerConnection {
  private static final long TICK_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

  /** Silence is counted in ticks, so that a pause of this JVM is not blamed on HAProxy. */
  private static final int MAX_SILENT_TICKS = 5;

  private static final int READ_BYTES = 4 * PeerProtocol.MAX_MESSAGE_BYTES;

  /** Lets live updates accumulate, because a wake-up and an acknowledgement each cost more. */
  private static final Duration BATCHING_PAUSE = Duration.ofMillis(2);

  /** Bounds the time for which one sweep delays live updates. */
  private static final int MAX_RECORDS_PER_SWEEP = 30_000;

  /** Lets a renewal reach the other active-active balancers before their copies expire. */
  private static final long RENEWAL_LEAD_MS = 2000;

  private final MemberRuntime runtime;

  /** Fair, so that a long write cannot starve the I/O loop. */
  final Lock lock;

  final PeerSession session;
  final ChangePublisher publisher;

  /** Whether a {@link PeerWriter} is open, which postpones periodic reads. */
  boolean writing;

  /** Whether a {@link KeyScan} is running, which also postpones them. */
  boolean scanning;

  /** When the next {@link LossPoll} may start, or {@link Long#MAX_VALUE} while one is running. */
  long nextLossPollMs;

  private final Condition progress;
  private final HaproxyConfig config;
  private final PeerSocket socket;
  private final PeerDecoder decoder;
  private final AtomicBoolean readRequested = new AtomicBoolean(true);

  /** Covers reading the updates that the socket has buffered during a pause. */
  private final GracePeriod backlog = new GracePeriod(Duration.ofMillis(100));

  private long lastExchangeMs;
  private long nextTickNanos;
  private int silentTicks;
  private boolean closed;
  private boolean reconnecting;

  PeerConnection(
      MemberRuntime runtime,
      HaproxyConfig config,
      PeerSocket socket,
      ChangePublisher publisher,
      PeerSession session,
      ServerDictionary dictionary) {
    this.runtime = runtime;
    this.nextTickNanos = runtime.nanoTime() + TICK_NANOS;
    this.config = config;
    this.lastExchangeMs = config.nowMs();
    this.lock = runtime.newLock();
    this.progress = lock.newCondition();
    this.socket = socket;
    this.publisher = publisher;
    this.session = session;
    this.decoder = new PeerDecoder(session, dictionary);
  }

  /**
   * Runs until the connection fails or the thread is interrupted. Returns normally if {@code
   * UnknownServerRecovery} needs a new connection.
   *
   * @param whileIdle called without a running write, after each full read and at each tick
   */
  void run(Runnable whileIdle) throws IOException, InterruptedException {
    ByteBuffer input = ByteBuffer.allocate(READ_BYTES);
    try {
      while (!reconnecting) {
        int bytes = socket.read(input);
        exchangeAndWait(input, bytes, whileIdle);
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

  private void exchangeAndWait(ByteBuffer input, int newBytes, Runnable whileIdle)
      throws IOException, InterruptedException {
    long waitNanos;
    boolean unsent;
    boolean batching;
    lock.lock();
    try {
      long readsBefore = session.completedReads();
      detectPause();
      startReadIfDue();
      if (newBytes > 0) {
        silentTicks = 0;
        decoder.decode(input.flip(), config.nowMs());
        input.compact();
      }
      if (!session.isReading() && session.encoder.hasSpace()) {
        decoder.acknowledge(session.encoder);
      }
      if ((tickIfDue() || session.completedReads() > readsBefore) && !writing) {
        whileIdle.run();
      }
      long now = runtime.nanoTime();
      waitNanos = Math.min(nextTickNanos - now, publisher.flushDeferredIfDue(now));
      boolean idle = !writing && !session.isReading();
      if (idle) {
        // A new connection would forget which entries the transfer has damaged.
        reconnecting =
            !session.tables.isCheckingLateTransfer() && session.recovery.needsReconnect(now);
        waitNanos =
            readRequested.get() || reconnecting
                ? 0
                : Math.min(waitNanos, nanosUntilPeriodicRead(now));
      }
      socket.send(session.encoder.pending());
      boolean more = session.writePending();
      socket.send(session.encoder.pending());
      unsent = more || session.encoder.pending().position() > 0;
      batching = idle && newBytes > Short.BYTES && newBytes < READ_BYTES / 4;
      progress.signalAll();
    } finally {
      lock.unlock();
    }
    if (batching) {
      runtime.sleep(BATCHING_PAUSE);
    }
    socket.await(SelectionKey.OP_READ | (unsent ? SelectionKey.OP_WRITE : 0), waitNanos);
  }

  private void detectPause() {
    long now = runtime.nanoTime();
    if (now - nextTickNanos > TICK_NANOS) {
      session.pausedAtMs = Objects.requireNonNullElse(session.pausedAtMs, lastExchangeMs);
      backlog.restart(now);
    } else if (!backlog.isTolerating(now) && !session.isReading()) {
      // HAProxy repeats its unacknowledged updates at the end of a read.
      session.pausedAtMs = null;
    }
    lastExchangeMs = config.nowMs();
  }

  private void startReadIfDue() {
    if (writing || session.isReading()) {
      return;
    }
    boolean requested = readRequested.getAndSet(false);
    if (!requested && nanosUntilPeriodicRead(runtime.nanoTime()) > 0) {
      return;
    }
    SocketAddress adminSocket = config.adminSocket();
    if (!requested && adminSocket != null && session.shouldScan()) {
      scanning = true;
      runtime.start(
          "ssyncd-haproxy-scan", new KeyScan(runtime, this, config.connector(), adminSocket));
    } else {
      session.startRead(/* mayDelete= */ session.isAbsenceDeletion());
    }
  }

  private long nanosUntilPeriodicRead(long nowNanos) {
    return scanning ? Long.MAX_VALUE : session.nanosUntilNextRead(nowNanos);
  }

  private boolean tickIfDue() throws IOException {
    if (runtime.nanoTime() - nextTickNanos < 0) {
      return false;
    }
    if (++silentTicks > MAX_SILENT_TICKS) {
      throw new IOException("HAProxy does not respond");
    }
    session.encoder.control(PeerProtocol.HEARTBEAT);
    session.sendBarrier();
    session.tables.onTick();
    if (session.tables.cleared.size() > 0 && config.nowMs() >= nextLossPollMs) {
      nextLossPollMs = Long.MAX_VALUE;
      runtime.start("ssyncd-haproxy-losses", new LossPoll(runtime, config, this));
    }
    // During a read, HAProxy holds back the live updates that could refresh an expiring record.
    if (session.isReady() && !session.isReading()) {
      sweepExpiredRecords(session.tables);
    }
    nextTickNanos = runtime.nanoTime() + TICK_NANOS;
    return true;
  }

  /**
   * Deletes expired records on the leader, because HAProxy does not report that an entry expired. A
   * record is renewed instead if its last use was too close to the previous one to be replicated.
   * Every active-active member does that for its own HAProxy. The cost depends on the number of
   * expired records only.
   */
  private void sweepExpiredRecords(LocalTables tables) {
    TableView state = publisher.state();
    ChangeProposer proposer = tables.proposer;
    if (state == null || !(proposer == null ? publisher.isIngesting() : proposer.isCaughtUp())) {
      return;
    }
    long cutoffMs = config.nowMs() - LocalEntry.TIME_TOLERANCE_MS;
    long horizonMs = proposer == null ? cutoffMs : config.nowMs() + RENEWAL_LEAD_MS;
    boolean deletes = proposer == null || proposer.isLeader();
    AtomicInteger budget = new AtomicInteger(MAX_RECORDS_PER_SWEEP);
    for (Scope scope : state.counts().keySet()) {
      if (scope.kind() != Kind.HAPROXY) {
        continue;
      }
      state.visitExpiryCandidates(
          scope,
          horizonMs,
          template ->
              StickEntryCodec.decodeHeader(template)
                  .map(header -> lifetimeMs(header.layout()))
                  .orElse(Long.MAX_VALUE),
          record -> {
            StickEntry entry = StickEntryCodec.decode(record, tables.layout(scope));
            long lifetimeMs = entry == null ? Long.MAX_VALUE : lifetimeMs(entry.layout());
            if (entry == null || horizonMs - entry.usedMs() < lifetimeMs) {
              return true;
            }
            LocalEntry local = tables.get(entry.key());
            StickEntry alive =
                local == null || local.entry().isExpiredAt(cutoffMs) ? null : local.entry();
            if (proposer == null) {
              if (alive != null) {
                publisher.put(alive);
              } else if (!publisher.delete(entry.key())) {
                return false;
              }
            } else if (alive != null
                && alive.usedMs() > entry.usedMs() + LocalEntry.CLOCK_JITTER_MS) {
              proposer.renew(alive);
            } else if (!deletes || cutoffMs - entry.usedMs() < lifetimeMs) {
              return true;
            } else if (!proposer.expire(entry.key(), entry.usedMs())) {
              return false;
            }
            return budget.decrementAndGet() > 0;
          });
    }
  }

  private static long lifetimeMs(TableLayout layout) {
    return layout.expireMs() == 0 ? Long.MAX_VALUE : layout.expireMs();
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
      progress.await();
    }
    requireOpen();
  }

  /** Needs the lock. The next connection reads a closed one's tables, so they must not change. */
  void requireOpen() throws PeerWriter.ConnectionClosedException {
    if (closed) {
      throw new PeerWriter.ConnectionClosedException(
          "the connection to HAProxy at " + config.peerText() + " was closed");
    }
  }
}
