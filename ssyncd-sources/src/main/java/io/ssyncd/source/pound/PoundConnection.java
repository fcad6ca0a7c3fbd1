package io.ssyncd.source.pound;

import io.ssyncd.session.HttpSession;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One connection to one Pound process, used to read events, request dumps and write sessions. One
 * thread runs the read loop. Any other thread may call {@link #dump} and {@link #send}.
 */
public final class PoundConnection {
  /**
   * The maximum number of bytes in one write to Pound's socket. This size is known to work: Pound
   * 2.8a.15 accepted 40,000 frames in a test with such writes.
   *
   * <p>Each write must contain only whole frames. In tests, Pound never accepted a frame that was
   * split across two writes.
   */
  public static final int MAX_SEND = 32_000;

  /**
   * The size of the read buffer. It is large enough to empty a kernel socket buffer of the default
   * size in one read.
   */
  static final int READ_BYTES = 1 << 18;

  private static final int IDLE_WAIT_MS = 100;
  private static final int DUMP_WAIT_MS = 1;

  /** A read of this size during a dump suggests that Pound was blocked on a full socket. */
  private static final int DUMP_BACKLOG_BYTES = 8192;

  /**
   * How long the reader leaves its core to Pound after it has unblocked a dump. Pound's dump thread
   * holds {@code send_lock} while the socket is full, and every request needs that lock. A request
   * can take the lock only between two frames, so it must run at the same time as the dump thread.
   */
  private static final long DUMP_PAUSE_NANOS = 500_000;

  private static final long MAX_QUEUE_POLL_MS = 16;

  private final PoundLinkConfig config;
  private final PoundSocket socket;
  private final Peer peer;
  private final FarmFile farm;
  private final PoundFrameHandler frames;
  private final FrameDecoder decoder;
  private final DumpSocketAdapter wire = new DumpSocketAdapter();
  private final ReentrantLock dumpRequestLock = new ReentrantLock();

  /** Confined to the reader thread. */
  private int framesInLastRead;

  /** Confined to the reader thread. */
  private @Nullable PoundEventDrain drain;

  private volatile boolean stopRequested;
  private volatile @Nullable SessionDumpEndDetector dump;
  private volatile @Nullable Dump lastDump;

  /**
   * The number of times that ssyncd has written sessions to Pound. It is used to detect missed
   * events: Pound sends no session events while it processes a write. If this number has grown
   * since the last dump request, ssyncd may therefore have missed events.
   */
  private final AtomicLong sends = new AtomicLong();

  private volatile long sendsBeforeDump;
  private volatile long sendsBeforeLastDump;
  private volatile long progressNanos = System.nanoTime();
  private final int atomicWriteBytes;
  private final SocketQueueInspector sendQueue;
  private final ReentrantLock sendLock = new ReentrantLock();
  private final ByteBuffer controlBuffer = ByteBuffer.allocateDirect(3 * FrameEncoder.MAX_FRAME);
  private volatile boolean open = true;

  /** Set at a send timeout, and cleared when Pound reads again. */
  private volatile boolean stoppedReading;

  private volatile boolean frameTruncated;
  private volatile long sendProgressNanos = System.nanoTime();

  /**
   * When the last ping was sent. If this equals {@link #sendProgressNanos}, nothing was sent after
   * the ping, so any data left in the send queue means that Pound has not read the ping. Guarded by
   * {@link #sendLock}.
   */
  private long pingNanos = sendProgressNanos - 1;

  PoundConnection(
      PoundLinkConfig config,
      PoundSocket socket,
      Peer peer,
      FarmFile farm,
      PoundFrameHandler frames)
      throws IOException {
    this.config = config;
    this.socket = socket;
    this.peer = peer;
    this.farm = farm;
    this.frames = frames;
    this.decoder = new FrameDecoder(config.farm(), farm.farmNameInPoundConfig());
    this.atomicWriteBytes = socket.maxAtomicWriteBytes();
    this.sendQueue = socket.newQueueInspectorForSenderThread();
  }

  public Peer peer() {
    return peer;
  }

  /** Returns the last completed dump on this connection, or null if there is none. */
  public @Nullable Dump lastDump() {
    return lastDump;
  }

  /** Returns whether the last dump showed that Pound sends no session events. */
  boolean isDeaf() {
    Dump last = lastDump;
    return last != null && last.liveness() == Dump.Liveness.DEAF;
  }

  /**
   * Returns whether Pound is known to have told ssyncd about every session change. Pound sends no
   * events while it processes a session that ssyncd wrote. The result is therefore false after a
   * write, until a later dump completes or {@link #nothingMissed} is called.
   */
  public boolean isTelling() {
    return sendsBeforeLastDump == sends.get();
  }

  public boolean isDumping() {
    return dump != null;
  }

  /** Returns whether Pound has stopped reading, or a requested dump makes no progress. */
  boolean isStalled() {
    return stoppedReading || isDumpStalled();
  }

  private boolean isDumpStalled() {
    long last = Math.max(progressNanos, sendProgressNanos);
    return dump != null && System.nanoTime() - last > config.answerTimeout().toNanos();
  }

  /**
   * Returns whether a send timed out in the middle of a frame. Nothing may then be sent to this
   * Pound until it has closed the connection, because Pound would read the data as the rest of that
   * frame.
   */
  boolean hasPartiallySentFrame() {
    return frameTruncated;
  }

  /**
   * Declares that ssyncd missed no session events during its writes to Pound. Call this method only
   * if Pound has processed all writes and no client changed a session meanwhile.
   *
   * <p>Pound sends no events while it processes a write. After a write, ssyncd therefore normally
   * assumes that it has missed events until the next session dump; see {@link #isTelling}. This
   * method ends that assumption without a dump.
   */
  public void nothingMissed() {
    sendsBeforeLastDump = sends.get();
  }

  /** Requests the first dump. Must be called before the connection is shared with other threads. */
  void requestInitialDump() throws IOException {
    CompletableFuture<Dump> unused = sendDumpRequest(/* checkPoundSendsEvents= */ true);
  }

  /**
   * Reads frames until Pound disconnects, {@link #requestStop} is called, or {@code onDump} returns
   * false. Runs on the reader thread.
   *
   * @param buffer a direct buffer of {@link #READ_BYTES} bytes
   * @param onDump called after each completed dump
   * @throws MalformedFrameException if Pound sends invalid data
   */
  void readLoop(ByteBuffer buffer, DumpHandler onDump) throws IOException {
    try (PoundEventDrain started = socket.startEventDrain(config.farm())) {
      drain = started;
      readFrames(buffer, onDump);
    }
  }

  private void confirmNothingDiscarded() throws IOException {
    if (drain != null) {
      drain.confirmNothingDiscarded();
    }
  }

  private void readFrames(ByteBuffer buffer, DumpHandler onDump) throws IOException {
    EventReadPacer pacer = new EventReadPacer(System.nanoTime());
    while (!stopRequested && !frameTruncated) {
      SessionDumpEndDetector activeDump = dump;
      int ready =
          socket
              .queueInspectorForReaderThread()
              .awaitReadable(activeDump == null ? IDLE_WAIT_MS : DUMP_WAIT_MS);
      int bytes = ready == 0 ? 0 : socket.read(buffer.clear());
      confirmNothingDiscarded();
      if (ready != 0) {
        if (bytes < 0) {
          return;
        }
        if (bytes > 0) {
          if (activeDump == null || !activeDump.isDumpRequestUnreadByPound()) {
            progressNanos = System.nanoTime();
          }
          if (activeDump != null && bytes >= DUMP_BACKLOG_BYTES) {
            LockSupport.parkNanos(DUMP_PAUSE_NANOS);
          }
          framesInLastRead = 0;
          frames.onBytesReceived();
          decoder.feed(buffer.flip(), this::onFrame);
          long pauseNanos = pacer.pauseAfterRead(framesInLastRead, System.nanoTime());
          if (pauseNanos > 0 && dump == null) {
            LockSupport.parkNanos(pauseNanos);
          }
        }
      }
      if (activeDump != null && !completeDumpIfEndDetected(activeDump, bytes, onDump)) {
        return;
      }
      if (stoppedReading
          && socket.queueInspectorForReaderThread().sendQueueBytes().orElse(0) == 0) {
        stoppedReading = false;
      }
    }
  }

  private void onFrame(Frame frame) {
    framesInLastRead++;
    frames.onFrame(frame, dump);
  }

  private boolean completeDumpIfEndDetected(
      SessionDumpEndDetector activeDump, int bytesRead, DumpHandler onDump) throws IOException {
    Dump done = activeDump.pollForCompletedDump(bytesRead, System.nanoTime(), wire);
    if (done == null) {
      return true;
    }
    // The socket can also be empty because the rest of the dump was discarded.
    confirmNothingDiscarded();
    sendsBeforeLastDump = sendsBeforeDump;
    lastDump = done;
    dump = null;
    activeDump.dumpCompletionFuture().complete(done);
    return onDump.onDumpComplete(done);
  }

  /** A callback that the reader thread invokes after each completed dump. */
  interface DumpHandler {
    /** Returns false to close the connection. */
    boolean onDumpComplete(Dump dump);
  }

  private final class DumpSocketAdapter implements SessionDumpEndDetector.DumpSocket {
    private int lastUnsent = Integer.MAX_VALUE;

    @Override
    public OptionalInt sendQueueBytes() {
      OptionalInt now = socket.queueInspectorForReaderThread().sendQueueBytes();
      if (now.orElse(Integer.MAX_VALUE) < lastUnsent) {
        progressNanos = System.nanoTime();
      }
      lastUnsent = now.orElse(Integer.MAX_VALUE);
      return now;
    }

    @Override
    public OptionalInt receiveQueueBytes() {
      return socket.queueInspectorForReaderThread().receiveQueueBytes();
    }

    @Override
    public boolean isPeerClosed() {
      return (socket.queueInspectorForReaderThread().awaitReadable(0)
              & SocketQueueInspector.HUNG_UP)
          != 0;
    }

    @Override
    public boolean trySendEndOfDumpMarker() throws IOException {
      // The reader thread must not wait for the send lock, because a sending thread may be waiting
      // for Pound while Pound waits for the reader thread.
      if (!sendLock.tryLock()) {
        return false;
      }
      try {
        sendMarker();
        return true;
      } finally {
        sendLock.unlock();
      }
    }
  }

  /**
   * Sends a ping, which is a frame that Pound ignores. Sends nothing if a session dump is running
   * or data was sent within {@code minIdleTime}. May be called from any thread.
   *
   * @return whether the ping was sent
   */
  boolean pingIfIdle(Duration minIdleTime) throws IOException {
    if (dump != null || !sendLock.tryLock()) {
      return false;
    }
    try {
      if (System.nanoTime() - sendProgressNanos < minIdleTime.toNanos()) {
        return false;
      }
      sendMarker();
      pingNanos = sendProgressNanos;
      return true;
    } finally {
      sendLock.unlock();
    }
  }

  /**
   * Returns whether the last frame sent is a ping that Pound has not read. May be called from any
   * thread.
   */
  boolean hasUnreadPing() {
    if (!sendLock.tryLock()) {
      return false;
    }
    try {
      return open && pingNanos == sendProgressNanos && sendQueue.sendQueueBytes().orElse(0) > 0;
    } finally {
      sendLock.unlock();
    }
  }

  /** Makes the read loop exit within about 100 ms. */
  void requestStop() {
    stopRequested = true;
  }

  /** Stops all sending and fails any dump in progress. Called after the read loop has exited. */
  void onReadLoopExit(String reason) {
    stopSending();
    frames.restoredTimestamps().forgetQueuedCommands();
    SessionDumpEndDetector activeDump = dump;
    if (activeDump != null) {
      activeDump.dumpCompletionFuture().completeExceptionally(new IOException(reason));
    }
  }

  /**
   * Requests a dump of Pound's sessions and waits until it is complete. Waits first for any dump in
   * progress.
   *
   * @param prove true to check that Pound sends session events, by writing a dummy session before
   *     the dump; false to write nothing to Pound
   * @throws IOException if the connection closes, or there is no progress for {@link
   *     PoundLinkConfig#answerTimeout}
   */
  public Dump dump(boolean prove) throws IOException, InterruptedException {
    dumpRequestLock.lockInterruptibly();
    try {
      settled();
      return awaitDump(sendDumpRequest(prove));
    } finally {
      dumpRequestLock.unlock();
    }
  }

  /**
   * Waits for any dump in progress, and then requests a new dump without waiting for it.
   *
   * @return a future that completes with the new dump, or fails if the connection closes
   */
  public CompletableFuture<Dump> request() throws IOException, InterruptedException {
    dumpRequestLock.lockInterruptibly();
    try {
      settled();
      return sendDumpRequest(/* checkPoundSendsEvents= */ true);
    } finally {
      dumpRequestLock.unlock();
    }
  }

  /**
   * Waits until Pound has processed all sent frames. Pound reads more data only after it has
   * processed the previous data. Returns immediately if the kernel does not report the size of the
   * send queue.
   *
   * @throws IOException in the same cases as {@link #send}
   */
  public void awaitTaken() throws IOException, InterruptedException {
    if (waitUntilPoundHasReadAllData()) {
      // Pound has read all frames, but may still be processing them. Send a marker, a frame that
      // Pound ignores, because Pound reads it only after processing the earlier frames. Pause
      // first, so that Pound does not read the marker and the earlier frames in one recv call.
      TimeUnit.NANOSECONDS.sleep(SessionDumpEndDetector.MARKER_DELAY_NANOS);
      sendMarker();
      waitUntilPoundHasReadAllData();
    }
  }

  /**
   * Waits for any session dump in progress to complete, and returns the last completed dump.
   *
   * @return the last completed dump, or null if there is none
   * @throws IOException in the same cases as {@link #dump}
   */
  public @Nullable Dump settled() throws IOException, InterruptedException {
    SessionDumpEndDetector activeDump = dump;
    return activeDump == null ? lastDump : awaitDump(activeDump.dumpCompletionFuture());
  }

  private CompletableFuture<Dump> sendDumpRequest(boolean checkPoundSendsEvents)
      throws IOException {
    long generation = frames.beginDump();
    FarmConfig runningConfig = farm.describing(peer).config();
    Optional<HttpSession> canary =
        checkPoundSendsEvents && runningConfig != null
            ? CanarySession.createForDump(runningConfig, config.farm(), generation)
            : Optional.empty();
    SessionDumpEndDetector next =
        new SessionDumpEndDetector(
            generation,
            canary.map(HttpSession::key).orElse(null),
            config.dumpQuiet().toNanos(),
            System.nanoTime());
    progressNanos = System.nanoTime();
    boolean requestSent = false;
    try {
      sendControlFrames(
          to -> {
            canary.ifPresent(session -> FrameEncoder.write(session, to));
            FrameEncoder.syncRequest(config.farm(), to);
            sendsBeforeDump = sends.get();
            dump = next;
          });
      requestSent = true;
    } finally {
      if (!requestSent) {
        // The dump request was not sent. Stop waiting for the dump, so that the lack of a response
        // is not mistaken for an empty dump.
        dump = null;
      }
    }
    if (!open) {
      next.dumpCompletionFuture()
          .completeExceptionally(new IOException("the connection to Pound was closed"));
    }
    return next.dumpCompletionFuture();
  }

  private Dump awaitDump(CompletableFuture<Dump> result) throws IOException, InterruptedException {
    while (true) {
      try {
        return result.get(PoundSocket.SEND_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
      } catch (ExecutionException e) {
        throw new IOException(
            config.socket() + ": Pound's session dump failed: " + e.getCause(), e);
      } catch (TimeoutException e) {
        if (isDumpStalled()) {
          throw new IOException(
              config.socket() + ": Pound does not respond to the request for a session dump", e);
        }
      }
    }
  }

  /**
   * Sends complete frames, blocking while the socket buffer is full.
   *
   * @param wholeFrames a direct buffer with at most {@link #sendBytes()} bytes, which is fully
   *     consumed
   * @throws IOException if the connection closed, or Pound read nothing for {@link
   *     PoundLinkConfig#answerTimeout}; frames that Pound has already read stay in effect
   */
  public void send(ByteBuffer wholeFrames) throws IOException, InterruptedException {
    if (wholeFrames.remaining() > sendBytes()) {
      throw new IllegalArgumentException(
          "one write to Pound is limited to "
              + sendBytes()
              + " bytes, but this one has "
              + wholeFrames.remaining());
    }
    sends.incrementAndGet();
    sendLock.lockInterruptibly();
    try {
      writeFully(wholeFrames, config.answerTimeout(), InterruptPolicy.THROW);
    } finally {
      sendLock.unlock();
    }
  }

  /**
   * Returns the maximum size of one write: {@link #MAX_SEND}, or less if the kernel would split
   * such a write.
   */
  public int sendBytes() {
    return Math.min(MAX_SEND, atomicWriteBytes);
  }

  // ---- Sending: one thread at a time, in writes that the kernel does not split ----

  /** No data is sent after this method returns. */
  private void stopSending() {
    open = false;
    // Acquire and release the lock to wait for any write in progress. Such a write returns within
    // the socket timeout.
    sendLock.lock();
    sendLock.unlock();
  }

  private void writeFully(ByteBuffer bytes, Duration timeout, InterruptPolicy onInterrupt)
      throws IOException, InterruptedException {
    int from = bytes.position();
    long waitingSince = System.nanoTime();
    while (bytes.hasRemaining()) {
      boolean begun = bytes.position() > from;
      if (onInterrupt == InterruptPolicy.THROW && !begun && Thread.interrupted()) {
        throw new InterruptedException();
      }
      if (!open) {
        throw new IOException(config.socket() + ": the connection to Pound was closed");
      }
      if (socket.write(bytes) > 0) {
        waitingSince = System.nanoTime();
        sendProgressNanos = waitingSince;
        stoppedReading = false;
      } else if (System.nanoTime() - waitingSince > timeout.toNanos()) {
        stoppedReading = true;
        if (begun) {
          frameTruncated = true;
          open = false;
        }
        throw new IOException(
            config.socket() + ": Pound has stopped reading from its session socket");
      }
    }
  }

  /**
   * Waits until Pound has read all sent data.
   *
   * @return false if the kernel does not report the size of the send queue
   * @throws IOException if the connection closed, or Pound read nothing for {@link
   *     PoundLinkConfig#answerTimeout}
   */
  private boolean waitUntilPoundHasReadAllData() throws IOException, InterruptedException {
    int minUnsent = Integer.MAX_VALUE;
    long waitingSince = System.nanoTime();
    while (true) {
      OptionalInt unsent = unsentBytes();
      if (unsent.isEmpty()) {
        return false;
      }
      if (unsent.getAsInt() == 0) {
        return true;
      }
      if (unsent.getAsInt() < minUnsent) {
        minUnsent = unsent.getAsInt();
        waitingSince = System.nanoTime();
      } else if (System.nanoTime() - waitingSince > config.answerTimeout().toNanos()) {
        stoppedReading = true;
        throw new IOException(
            config.socket() + ": Pound has stopped reading from its session socket");
      }
      // Poll, because no event signals that the send queue is empty. Pound needs up to 200 ms for
      // one write, so the interval grows with the wait.
      long waitedMs = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - waitingSince);
      TimeUnit.MILLISECONDS.sleep(Math.min(MAX_QUEUE_POLL_MS, 1 + waitedMs / 4));
    }
  }

  private OptionalInt unsentBytes() throws IOException, InterruptedException {
    sendLock.lockInterruptibly();
    try {
      OptionalInt unsent = open ? sendQueue.sendQueueBytes() : OptionalInt.empty();
      // The kernel also empties the send queue when Pound exits, which would look as if Pound had
      // read everything. Check that the connection is still open after reading the queue size.
      if (!open || (sendQueue.awaitReadable(0) & SocketQueueInspector.HUNG_UP) != 0) {
        throw new IOException(config.socket() + ": the connection to Pound was closed");
      }
      return unsent;
    } finally {
      sendLock.unlock();
    }
  }

  /**
   * Sends control frames, such as a dump request or a ping. The frames are small, so the call
   * normally does not block as long as Pound keeps reading.
   *
   * @param frameWriter writes at most three frames into the given buffer
   * @throws IOException if the connection closed, or the socket buffer stayed full for {@link
   *     PoundLinkConfig#closeTimeout}
   */
  private void sendControlFrames(Consumer<ByteBuffer> frameWriter) throws IOException {
    sendLock.lock();
    try {
      frameWriter.accept(controlBuffer.clear());
      writeFully(controlBuffer.flip(), PoundLinkConfig.CLOSE_TIMEOUT, InterruptPolicy.CONTINUE);
    } catch (InterruptedException e) {
      throw new AssertionError("an uninterruptible send was interrupted", e);
    } finally {
      sendLock.unlock();
    }
  }

  private void sendMarker() throws IOException {
    sendControlFrames(to -> FrameEncoder.marker(config.farm(), to));
  }

  /** How a send reacts if its thread is interrupted before the first byte is written. */
  private enum InterruptPolicy {
    THROW,
    CONTINUE
  }
}
