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
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * One connection to one Pound process: its reading loop, the dumps that are asked for on it, and
 * what a sink sends. One thread reads; any other may {@link #dump} and {@link #send}.
 */
public final class PoundConnection {
  /**
   * The most bytes of one send: 2.8a.15 took 40,000 frames in such pieces and never a split one.
   */
  public static final int MAX_SEND = 32_000;

  /** What one read takes: the most that the kernel's default buffer holds. */
  static final int READ_BYTES = 1 << 18;

  private static final int IDLE_WAIT_MS = 100;
  private static final int DUMP_WAIT_MS = 1;

  private final PoundLinkConfig config;
  private final PoundSocket socket;
  private final Peer peer;
  private final FarmFile farm;
  private final FrameIntake frames;
  private final FrameDecoder decoder;
  private final FrameSender sender;
  private final DumpWire wire = new DumpWire();
  private final ReentrantLock asking = new ReentrantLock();
  private volatile boolean ending;
  private volatile @Nullable WholeDump dump;
  private volatile @Nullable Dump lastDump;

  /** How often sessions were sent; and how often they had been when dumps were asked for. */
  private final AtomicLong sends = new AtomicLong();

  private volatile long sendsBeforeDump;
  private volatile long sendsBeforeLastDump;
  private volatile long progressNanos = System.nanoTime();

  PoundConnection(
      PoundLinkConfig config, PoundSocket socket, Peer peer, FarmFile farm, FrameIntake frames)
      throws IOException {
    this.config = config;
    this.socket = socket;
    this.peer = peer;
    this.farm = farm;
    this.frames = frames;
    this.decoder = new FrameDecoder(config.farm(), farm.nameInPound());
    this.sender = new FrameSender(config, socket);
  }

  /** The process on the other side. */
  public Peer peer() {
    return peer;
  }

  /** The newest dump on this connection that came to its end; null before the first. */
  public @Nullable Dump lastDump() {
    return lastDump;
  }

  /**
   * Whether it is known what happens in Pound. While it works a session off that it was sent it
   * tells nothing, so it is not, from then on until a dump that was asked for later has come to its
   * end, or somebody who knows that nothing happened says {@link #nothingMissed}.
   */
  public boolean isTelling() {
    return sendsBeforeLastDump == sends.get();
  }

  /** Whether a dump is in progress. */
  public boolean isDumping() {
    return dump != null;
  }

  /** Whether Pound takes nothing, or a dump was asked for and does not make progress. */
  boolean stalled() {
    return sender.isStuck() || dumpStalled();
  }

  private boolean dumpStalled() {
    long last = Math.max(progressNanos, sender.progressNanos());
    return dump != null && System.nanoTime() - last > config.answerTimeout().toNanos();
  }

  /** Whether a frame was cut, so that nothing may be sent to this Pound before the end is seen. */
  boolean isCut() {
    return sender.isCut();
  }

  /** All that was sent is worked off, and meanwhile no client changed anything in Pound. */
  public void nothingMissed() {
    sendsBeforeLastDump = sends.get();
  }

  // ---- the reading thread ----

  /** Asks for the first dump. To be called before any other thread knows of this connection. */
  void begin() throws IOException {
    CompletableFuture<Dump> unused = requestDumpWithCanary();
  }

  /**
   * Reads until Pound ends the connection, or {@link #endSoon}, or {@code onDump} says so.
   *
   * @param buffer a direct one of {@link #READ_BYTES}
   * @param onDump called with each dump that comes to its end; false ends the loop
   * @throws MalformedFrameException if what comes are no frames
   */
  void run(ByteBuffer buffer, DumpHandler onDump) throws IOException {
    while (!ending && !sender.isCut()) {
      WholeDump running = dump;
      int ready = socket.queue().await(running == null ? IDLE_WAIT_MS : DUMP_WAIT_MS);
      int bytes = 0;
      if (ready != 0) {
        bytes = socket.read(buffer.clear());
        if (bytes < 0) {
          return;
        }
        if (bytes > 0) {
          if (running == null || !running.untaken()) {
            progressNanos = System.nanoTime();
          }
          decoder.feed(buffer.flip(), frame -> frames.take(frame, dump));
        }
      }
      if (running != null && !advance(running, bytes, onDump)) {
        return;
      }
      if (sender.isStuck() && socket.queue().unsent().orElse(0) == 0) {
        sender.taken();
      }
    }
  }

  private boolean advance(WholeDump running, int bytes, DumpHandler onDump) throws IOException {
    Dump done = running.advance(bytes, System.nanoTime(), wire);
    if (done == null) {
      return true;
    }
    sendsBeforeLastDump = sendsBeforeDump;
    lastDump = done;
    dump = null;
    running.result().complete(done);
    return onDump.done(done);
  }

  /** What to do with a dump that came to its end. */
  interface DumpHandler {
    /** False to leave this connection. */
    boolean done(Dump dump);
  }

  private final class DumpWire implements WholeDump.Wire {
    private int lastUnsent = Integer.MAX_VALUE;

    @Override
    public OptionalInt unsent() {
      OptionalInt now = socket.queue().unsent();
      if (now.orElse(Integer.MAX_VALUE) < lastUnsent) {
        progressNanos = System.nanoTime();
      }
      lastUnsent = now.orElse(Integer.MAX_VALUE);
      return now;
    }

    @Override
    public OptionalInt unread() {
      return socket.queue().unread();
    }

    @Override
    public boolean gone() {
      return (socket.queue().await(0) & SocketQueue.HUNG_UP) != 0;
    }

    @Override
    public boolean mark() throws IOException {
      return sender.trySendSmall(to -> FrameEncoder.marker(config.farm(), to));
    }
  }

  /**
   * Sends a frame that Pound ignores, unless a dump is running or anything was sent within {@code
   * idle}. From any thread.
   *
   * @return whether it was sent
   */
  boolean pingIfIdle(Duration idle) throws IOException {
    return dump == null && sender.tryPing(idle);
  }

  /** Returns whether the last frame sent is a ping that Pound has not read. From any thread. */
  boolean isPingUnread() {
    return sender.isPingUnread();
  }

  /** Ends the reading loop within some 100 ms. */
  void endSoon() {
    ending = true;
  }

  /** The reading thread has left: nobody sends any more, and waiting dumps fail. */
  void left(String why) {
    sender.close();
    WholeDump running = dump;
    if (running != null) {
      running.result().completeExceptionally(new IOException(why));
    }
  }

  // ---- anybody ----

  /**
   * Asks for a dump and waits for its end. One that is under way is waited for first.
   *
   * @param prove whether to write a session first that proves Pound to be live; without it nothing
   *     is changed in Pound
   * @throws IOException if the connection ends, or nothing moves for {@link
   *     PoundLinkConfig#answerTimeout}
   */
  public Dump dump(boolean prove) throws IOException, InterruptedException {
    asking.lockInterruptibly();
    try {
      settled();
      return await(ask(prove));
    } finally {
      asking.unlock();
    }
  }

  /** Calls {@link #dump} with a canary session, which shows whether Pound sends session events. */
  public Dump dumpWithCanary() throws IOException, InterruptedException {
    return dump(/* prove= */ true);
  }

  /**
   * Asks for a dump and does not wait for it, but for one that is under way.
   *
   * @return done with the dump, or with why it never came to its end
   */
  public CompletableFuture<Dump> request() throws IOException, InterruptedException {
    asking.lockInterruptibly();
    try {
      settled();
      return requestDumpWithCanary();
    } finally {
      asking.unlock();
    }
  }

  /**
   * Waits until Pound has worked off what was sent: it receives a piece only when it has done so
   * with the one before. Where the kernel does not tell what was received, returns at once.
   *
   * @throws IOException as {@link #send}
   */
  public void awaitTaken() throws IOException, InterruptedException {
    if (sender.awaitReceived()) {
      // One recv goes on to the next piece as long as there is one: the mark must miss it.
      TimeUnit.NANOSECONDS.sleep(WholeDump.APART_NANOS);
      sender.sendSmall(to -> FrameEncoder.marker(config.farm(), to));
      sender.awaitReceived();
    }
  }

  /**
   * Waits for the end of a dump that is under way.
   *
   * @return the newest dump that came to its end; null if there was none
   * @throws IOException as {@link #dump}
   */
  public @Nullable Dump settled() throws IOException, InterruptedException {
    WholeDump running = dump;
    return running == null ? lastDump : await(running.result());
  }

  private CompletableFuture<Dump> requestDumpWithCanary() throws IOException {
    return ask(/* prove= */ true);
  }

  private CompletableFuture<Dump> ask(boolean prove) throws IOException {
    long generation = frames.nextGeneration();
    FarmConfig described = farm.describing(peer).config();
    Optional<HttpSession> canary =
        prove && described != null
            ? Canary.of(described, config.farm(), generation)
            : Optional.empty();
    WholeDump next =
        new WholeDump(
            generation,
            canary.map(HttpSession::key).orElse(null),
            config.dumpQuiet().toNanos(),
            System.nanoTime());
    progressNanos = System.nanoTime();
    boolean asked = false;
    try {
      sender.sendSmall(
          to -> {
            canary.ifPresent(session -> FrameEncoder.write(session, to));
            FrameEncoder.syncRequest(config.farm(), to);
            sendsBeforeDump = sends.get();
            dump = next;
          });
      asked = true;
    } finally {
      if (!asked) {
        dump = null; // or it would pass for an empty one
      }
    }
    if (!sender.isOpen()) {
      next.result().completeExceptionally(new IOException("the connection to Pound was closed"));
    }
    return next.result();
  }

  private Dump await(CompletableFuture<Dump> result) throws IOException, InterruptedException {
    while (true) {
      try {
        return result.get(PoundSocket.PATIENCE.toMillis(), TimeUnit.MILLISECONDS);
      } catch (ExecutionException e) {
        throw new IOException(
            config.socket() + ": Pound's session dump failed: " + e.getCause(), e);
      } catch (TimeoutException e) {
        if (dumpStalled()) {
          throw new IOException(
              config.socket() + ": Pound does not respond to the request for a session dump", e);
        }
      }
    }
  }

  /**
   * Sends whole frames, waiting for room.
   *
   * @param wholeFrames a direct buffer, at most {@link #sendBytes()} bytes; its position moves to
   *     its limit
   * @throws IOException if the connection ended, or Pound took nothing for {@link
   *     PoundLinkConfig#answerTimeout}; what was taken before stays with Pound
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
    sender.send(wholeFrames);
  }

  /** The most bytes to send at once: {@link #MAX_SEND}, or less where the kernel would cut that. */
  public int sendBytes() {
    return Math.min(MAX_SEND, sender.pieceBytes());
  }
}
