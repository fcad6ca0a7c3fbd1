package io.ssyncd.source.pound;

import io.ssyncd.log.concurrent.Backoff;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The one connection to a farm's Pound, for its source and its sink: a second one would silence the
 * first. Kept open from {@link #open} to {@link #close} on every member, leader or not, and
 * connected again when it breaks.
 *
 * <p>A thread of its own reads it and does nothing else, for Pound's HTTP traffic waits for whoever
 * does not read (after some 278 frames). What takes longer is done by the executor.
 */
public final class PoundLink implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(PoundLink.class);

  private final PoundLinkConfig config;
  private final FarmFile farm;
  private final Executor executor;
  private final PeerOwner owner;
  private final Mirror mirror;
  private final SentSessions sent;
  private final PoundTime time;
  private final FrameIntake frames;
  private final Thread reader;
  private final ReentrantLock sleeping = new ReentrantLock();
  private final Condition wake = sleeping.newCondition();
  private final ByteBuffer buffer = ByteBuffer.allocateDirect(PoundConnection.READ_BYTES);
  private final LinkHealth health;
  private final DeafVerdict deaf;
  private volatile LinkListener listener = LinkListener.NONE;
  private volatile Path path;
  private volatile boolean closing;
  private volatile @Nullable PoundConnection connection;
  private volatile @Nullable PeerProcess lastProcess;
  private volatile @Nullable PeerProcess written;

  /**
   * A link that is not open yet.
   *
   * @param executor what takes longer than a reading thread may take; one thread
   */
  public PoundLink(PoundLinkConfig config, FarmFile farm, Executor executor) {
    this.config = config;
    this.farm = farm;
    this.executor = executor;
    this.path = config.socket();
    this.owner = new PeerOwner(config.user(), farm);
    this.health = new LinkHealth(config);
    this.deaf = new DeafVerdict(config.deafCheck());
    this.mirror = new Mirror(config.farm(), config.maxSessions());
    this.time = new PoundTime(config.clock(), farm);
    this.sent =
        new SentSessions(config, mirror, each -> farm.expired(each, config.clock()), this::later);
    this.frames = new FrameIntake(mirror, sent, farm, config.clock(), time);
    this.reader = Threads.newDaemon("pound-" + config.farm(), this::read);
  }

  /** Begins to connect; returns at once. */
  public void open() {
    reader.start();
  }

  /** How Pound is reached. */
  public PoundLinkConfig config() {
    return config;
  }

  /** The farm's configuration. */
  public FarmFile farm() {
    return farm;
  }

  /** Translates between Pound's timestamps and cluster time. */
  public PoundTime time() {
    return time;
  }

  /** What Pound was seen to hold. */
  public Mirror mirror() {
    return mirror;
  }

  /**
   * The connection as it is now.
   *
   * @throws LinkException if there is none; says why
   */
  public PoundConnection connection() throws LinkException {
    PoundConnection now = connection;
    if (now == null) {
      Warning why = health.problem();
      throw why == null
          ? new LinkException(
              WarningCatalogue.POUND_UNREACHABLE.code(), path + ": not connected to Pound yet")
          : new LinkException(why.code(), why.text());
    }
    return now;
  }

  /** Whether a connection is still open. */
  public boolean isCurrent(PoundConnection other) {
    return other.equals(connection);
  }

  @Nullable PoundConnection connected() {
    return connection;
  }

  /** Returns why there is no connection; null if there is one, or no attempt has failed yet. */
  @Nullable Warning problem() {
    return health.problem();
  }

  /** Returns the path of Pound's session socket. */
  Path socket() {
    return path;
  }

  /** How many sessions clients made or used in its Pound, as far as it was heard. */
  long traffic() {
    return frames.traffic();
  }

  /** How often it told what may be of a service outside of listeners. */
  long global() {
    return frames.global();
  }

  /** A sink has written the table into that process. */
  public void written(PeerProcess process) {
    written = process;
  }

  /**
   * Whether the connected process needs a full write, because it is not the one that was written
   * last or because the clock has stepped forward since.
   */
  public boolean isUnwritten() {
    PoundConnection now = connection;
    return now != null && (!now.peer().process().equals(written) || time.needsRewrite());
  }

  /** The process that was connected last; null if none was. */
  @Nullable PeerProcess lastProcess() {
    return lastProcess;
  }

  /** The process that was written last; null if none was. */
  @Nullable PeerProcess written() {
    return written;
  }

  /**
   * How long to wait before a Pound that told of nothing is asked again; zero for one that may be
   * asked at once.
   */
  public Duration deafPause(PoundConnection on) {
    Dump last = on.lastDump();
    boolean isDeaf = last != null && last.liveness() == Dump.Liveness.DEAF;
    return isDeaf ? deaf.pause(on.peer().process(), System.nanoTime()) : Duration.ZERO;
  }

  /**
   * Asks a Pound again that told of nothing, when it is time to. To be called now and then; waits
   * for Pound, within {@link PoundLinkConfig#answerTimeout}.
   */
  public void askDeafAgain() {
    PoundConnection now = connection;
    Dump last = now == null ? null : now.lastDump();
    if (now == null || last == null || last.liveness() != Dump.Liveness.DEAF) {
      return;
    }
    if (deafPause(now).isZero()) {
      try {
        Dump unused = now.dumpWithCanary();
      } catch (IOException e) {
        log.debug(
            "Farm {}: cannot check whether Pound has resumed sending session events.",
            config.farm(),
            e);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
  }

  /** The sink hears which sessions Pound dropped; it returns at once. */
  public void whenGone(Consumer<HttpKey> by) {
    frames.whenGone(by);
  }

  /** Returns the sessions that the sink has sent since the last dump. */
  public SentSessions sent() {
    return sent;
  }

  /** Returns whether a standby's routine write should now be verified by a dump. */
  public boolean isReadBackDue() {
    return isUnwritten() || sent.isFull() || frames.isReadBackDue();
  }

  /** Who hears of what happens; one at most. */
  void listen(LinkListener by) {
    listener = by;
    frames.listen(by);
  }

  /** How it stands. Never blocks. */
  public LinkStatus status() {
    PoundConnection now = connection;
    Dump dump = now == null ? null : now.lastDump();
    List<Warning> warnings = health.warnings(now, mirror);
    warnings.addAll(farm.warnings());
    return new LinkStatus(
        now != null,
        dump != null && dump.proves(),
        mirror.size(),
        mirror.bound(),
        mirror.overflows(),
        frames.events(),
        health.malformed(),
        frames.late(),
        frames.unexpected(),
        health.connections(),
        warnings);
  }

  // ---- the reading thread ----

  private void read() {
    Backoff backoff = config.reconnect().newBackoff();
    while (!closing) {
      boolean useful = false;
      try {
        farm.refresh(); // it says whose the socket is, and its name
        path = config.socket(farm.nameInPound());
        useful = follow(PoundSocket.connect(path));
      } catch (LinkException e) {
        health.broken(e.warning());
      } catch (IOException e) {
        health.broken(unreachable(e.getMessage()));
      } catch (RuntimeException | LinkageError e) {
        // LinkageError: the native part of jnr could not be unpacked or loaded.
        log.error(
            "Farm {}: unexpected error while reading from Pound. Reconnecting.", config.farm(), e);
        health.broken(unreachable("internal error: " + e));
      }
      if (useful) {
        backoff.reset();
      } else {
        backoff.increase();
      }
      pause(backoff.current());
    }
  }

  private Warning unreachable(@Nullable String why) {
    return WarningCatalogue.POUND_UNREACHABLE.with(path + ": " + why);
  }

  /** Follows one connection to its end; says whether it was of use. */
  private boolean follow(PoundSocket socket) throws IOException {
    PoundConnection now = begin(socket);
    Warning end = unreachable("Pound closed the connection");
    boolean frames = true;
    try {
      listener.connected(now.peer().process());
      now.run(buffer, dump -> dumped(now, dump));
    } catch (MalformedFrameException e) {
      frames = false;
      end = WarningCatalogue.POUND_GARBAGE.with(path + ": " + e.getMessage());
      health.garbage(end);
    } catch (IOException e) {
      end = unreachable(e.getMessage());
    } finally {
      connection = null;
      if (!closing) {
        health.broken(end);
      }
      now.left(end.text());
      new CleanClose(path, now.peer(), config, buffer).end(socket, now.isCut());
    }
    return frames && now.lastDump() != null;
  }

  private PoundConnection begin(PoundSocket socket) throws IOException {
    boolean begun = false;
    try {
      Peer peer = Peer.of(socket, path, owner);
      if (!peer.process().equals(lastProcess)) {
        mirror.clear();
        lastProcess = peer.process();
      }
      // Once more, for it may have been changed just before this process has read it.
      farm.refresh();
      farm.bind(peer);
      PoundConnection now = new PoundConnection(config, socket, peer, farm, frames);
      now.begin();
      health.connected(peer.process());
      connection = now;
      if (closing) {
        now.endSoon();
      }
      begun = true;
      return now;
    } finally {
      if (!begun) {
        socket.close();
      }
    }
  }

  /** False if the connection should be made anew. */
  private boolean dumped(PoundConnection now, Dump dump) {
    PeerProcess process = now.peer().process();
    if (dump.liveness() == Dump.Liveness.DEAF) {
      int times = deaf.passed(process, System.nanoTime());
      if (times <= 2) { // it is asked again and again
        log.warn(
            "Farm {}: Pound (pid {}) sends no session events, so its sessions are not replicated."
                + " {}",
            config.farm(),
            process.pid(),
            times == 1 ? "Reconnecting." : "Restart Pound's worker process.");
      }
      return times > 1; // another's connection may have silenced ours: a new one cures that, once
    }
    if (dump.proves()) {
      deaf.lifted();
    }
    log.info(
        "Farm {}: received a session dump from Pound (pid {}) with {} sessions; event stream state:"
            + " {}.",
        config.farm(),
        process.pid(),
        mirror.size(),
        dump.liveness());
    later(() -> settle(dump));
    return true;
  }

  /** What is absent is only believed of a dump that is whole and live. */
  private void settle(Dump dump) {
    List<Mirrored> absent = List.of();
    if (dump.proves()) {
      absent =
          mirror.removeOlder(
              dump.generation(),
              session -> dump.end() == Dump.End.MARKER || farm.expired(session, config.clock()));
      for (Mirrored session : absent) {
        HttpSession unused = sent.remove(session.session().key());
        frames.gone(session.session().key());
      }
    }
    listener.dumped(dump, absent);
  }

  /** Does something on the link's other thread. */
  public void later(Runnable task) {
    try {
      executor.execute(task);
    } catch (RejectedExecutionException e) {
      log.debug(
          "Farm {}: skipped a background task because the connection to Pound is closing.",
          config.farm(),
          e);
    }
  }

  private void pause(Duration time) {
    sleeping.lock();
    try {
      long left = time.toNanos();
      while (left > 0 && !closing) {
        left = wake.awaitNanos(left);
      }
    } catch (InterruptedException e) {
      closing = true;
    } finally {
      sleeping.unlock();
    }
  }

  /** Leaves Pound so that the next connection hears it; waits for that, within bounds. */
  @Override
  public void close() {
    sleeping.lock();
    try {
      closing = true;
      wake.signalAll();
    } finally {
      sleeping.unlock();
    }
    PoundConnection now = connection;
    if (now != null) {
      now.endSoon();
    }
    try {
      reader.join(config.closeTimeout().multipliedBy(4).toMillis());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
