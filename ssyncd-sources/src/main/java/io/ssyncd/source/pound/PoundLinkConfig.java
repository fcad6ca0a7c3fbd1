package io.ssyncd.source.pound;

import io.ssyncd.log.concurrent.Backoff;
import io.ssyncd.node.internal.HostClock;
import io.ssyncd.session.Scope;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Immutable settings for connecting to one farm's Pound and replicating its sessions. Start with
 * {@link #of} for the defaults, and change values with the {@code with} methods.
 *
 * @param socketDirectory the directory of Pound's session socket; Pound 2.8a.15 always uses {@code
 *     /tmp}
 * @param farm the farm's name, see {@link Scope#farm}
 * @param user the user besides root who may own the socket; if empty, this process's user and the
 *     user in the farm's pound.cfg may own it
 * @param maxSessions the maximum number of tracked sessions; further sessions are counted and
 *     ignored
 * @param dumpQuiet the idle time that ends a session dump if the kernel does not report the
 *     socket's send queue size
 * @param answerTimeout how long Pound may neither read nor send before it counts as unresponsive
 * @param reconnect the initial and maximum delay before reconnecting
 * @param deafCheck the initial and maximum delay before probing a Pound that sends no session
 *     events; each probe leaves a test session in Pound until its next expiry sweep
 * @param drainQuiet the idle time after which a closing connection counts as drained
 * @param closeTimeout the timeout for each step of closing
 * @param deleteHold how long the deletion of an unexpired session is delayed before it is
 *     replicated
 * @param thinning limits how often a session's last-access time is replicated
 * @param expiry when the leader removes expired sessions that no Pound has deleted
 * @param adopt whether to replicate the sessions that Pound already has when this member becomes
 *     leader
 * @param clock this host's clock
 */
public record PoundLinkConfig(
    Path socketDirectory,
    String farm,
    Optional<String> user,
    int maxSessions,
    Duration dumpQuiet,
    Duration answerTimeout,
    BackOff reconnect,
    BackOff deafCheck,
    Duration drainQuiet,
    Duration closeTimeout,
    Duration deleteHold,
    Thinning thinning,
    Expiry expiry,
    Adopt adopt,
    HostClock clock) {

  /** The socket directory that is hard-coded in Pound 2.8a.15. */
  public static final Path DEFAULT_DIRECTORY = Path.of("/tmp");

  /** The default of {@code http.max-sessions}. */
  public static final int DEFAULT_MAX_SESSIONS = 2_000_000;

  public PoundLinkConfig {
    Scope.farm(farm);
    if (maxSessions < 1) {
      throw new IllegalArgumentException("max-sessions must be at least 1, not " + maxSessions);
    }
  }

  /**
   * Exponential backoff between retries: the delay doubles from {@code least} up to {@code most}.
   */
  public record BackOff(Duration least, Duration most) {
    /**
     * The default backoff for reconnecting to Pound, from 20 ms to 2 s. A killed Pound worker
     * restarts within 10 to 30 ms, and starts to serve requests 2 s later. The short delays let
     * ssyncd reconnect before the new worker serves its first request.
     */
    public static final BackOff DEFAULT = new BackOff(Duration.ofMillis(20), Duration.ofSeconds(2));

    /**
     * The backoff, from 5 s to 60 s, between checks of whether a Pound has resumed sending session
     * events. Each check writes a dummy session to Pound. A delay of 60 s gives Pound time to
     * expire that session before the next check.
     */
    public static final BackOff DEAF = new BackOff(Duration.ofSeconds(5), Duration.ofSeconds(60));

    private static final int MAX_DOUBLINGS = 20;

    /**
     * Creates a {@link Backoff} whose delays start at {@link #least()} and never exceed {@link
     * #most()}. Both limits are rounded down to whole milliseconds.
     */
    Backoff newBackoff() {
      long maxMillis = Math.min(least.toMillis() << MAX_DOUBLINGS, most.toMillis());
      return new Backoff(
          Duration.ofMillis(Math.min(least.toMillis(), maxMillis)), Duration.ofMillis(maxMillis));
    }
  }

  /**
   * Settings for the leader's removal of expired sessions that no Pound has deleted. A session is
   * removed when it has been idle for its TTL, plus the throttling interval for last-access
   * updates, plus {@code grace}.
   *
   * <p>The grace period lets Pound expire the session first. Pound 2.8a.15 sweeps expired sessions
   * only during a backend health check, and at most once every 60 s. With a check every 59 s
   * ({@code Alive 59} in pound.cfg), the sweeps are therefore 118 s apart. Waiting for dead
   * backends can delay them further. The default of three minutes covers this delay and Pound's
   * rounding to whole seconds.
   *
   * @param grace the extra idle time, which must exceed the longest time between two of Pound's
   *     sweeps
   * @param interval the time between two scans of the replicated state
   */
  public record Expiry(Duration grace, Duration interval) {
    /** A grace period of 180 s, and a scan every 30 s. */
    public static final Expiry DEFAULT =
        new Expiry(Duration.ofSeconds(180), Duration.ofSeconds(30));
  }

  /** Returns the default settings for a farm whose socket is in {@code /tmp}. */
  public static PoundLinkConfig of(String farm) {
    return new PoundLinkConfig(
        DEFAULT_DIRECTORY,
        farm,
        Optional.empty(),
        DEFAULT_MAX_SESSIONS,
        Duration.ofMillis(500),
        Duration.ofSeconds(10),
        BackOff.DEFAULT,
        BackOff.DEAF,
        Duration.ofMillis(100),
        Duration.ofSeconds(2),
        Duration.ofSeconds(60),
        Thinning.DEFAULT,
        Expiry.DEFAULT,
        Adopt.NEWER,
        HostClock.system());
  }

  /** Returns the path of the farm's session socket. */
  public Path socket() {
    return socket(farm);
  }

  /**
   * Returns the socket path for the farm name as Pound spells it, which may include spaces or
   * quotes.
   */
  public Path socket(String nameInPound) {
    return socketDirectory.resolve("ssync_" + nameInPound + ".socket");
  }

  /** Returns a copy with the given socket directory. */
  public PoundLinkConfig withSocketDirectory(Path value) {
    return copyWithChange(draft -> draft.socketDirectory = value);
  }

  /** Returns a copy that accepts the given user as the socket's owner. */
  public PoundLinkConfig withUser(Optional<String> value) {
    return copyWithChange(draft -> draft.user = value);
  }

  /** Returns a copy with the given limit on tracked sessions. */
  public PoundLinkConfig withMaxSessions(int value) {
    return copyWithChange(draft -> draft.maxSessions = value);
  }

  /** Returns a copy with the given idle time after which a session dump counts as complete. */
  public PoundLinkConfig withDumpQuiet(Duration value) {
    return copyWithChange(draft -> draft.dumpQuiet = value);
  }

  /** Returns a copy with the given timeout for Pound's responses. */
  public PoundLinkConfig withAnswerTimeout(Duration value) {
    return copyWithChange(draft -> draft.answerTimeout = value);
  }

  /** Returns a copy with the given backoff for probing a Pound that sends no session events. */
  public PoundLinkConfig withDeafCheck(BackOff value) {
    return copyWithChange(draft -> draft.deafCheck = value);
  }

  /** Returns a copy with the given delay for replicating the deletion of an unexpired session. */
  public PoundLinkConfig withDeleteHold(Duration value) {
    return copyWithChange(draft -> draft.deleteHold = value);
  }

  /**
   * Returns a copy with the given limit on how often a session's last-access time is replicated.
   */
  public PoundLinkConfig withThinning(Thinning value) {
    return copyWithChange(draft -> draft.thinning = value);
  }

  /**
   * Returns a copy with the given policy for sessions that Pound already has when this member
   * becomes leader.
   */
  public PoundLinkConfig withAdopt(Adopt value) {
    return copyWithChange(draft -> draft.adopt = value);
  }

  /** Returns a copy that uses the given clock. */
  public PoundLinkConfig withClock(HostClock value) {
    return copyWithChange(draft -> draft.clock = value);
  }

  private PoundLinkConfig copyWithChange(Consumer<Builder> change) {
    Builder draft = new Builder();
    change.accept(draft);
    return draft.build();
  }

  /** A mutable copy of the settings, used by the {@code with} methods. */
  private final class Builder {
    private Path socketDirectory = socketDirectory();
    private String farm = farm();
    private Optional<String> user = user();
    private int maxSessions = maxSessions();
    private Duration dumpQuiet = dumpQuiet();
    private Duration answerTimeout = answerTimeout();
    private BackOff reconnect = reconnect();
    private BackOff deafCheck = deafCheck();
    private Duration drainQuiet = drainQuiet();
    private Duration closeTimeout = closeTimeout();
    private Duration deleteHold = deleteHold();
    private Thinning thinning = thinning();
    private Expiry expiry = expiry();
    private Adopt adopt = adopt();
    private HostClock clock = clock();

    PoundLinkConfig build() {
      return new PoundLinkConfig(
          socketDirectory,
          farm,
          user,
          maxSessions,
          dumpQuiet,
          answerTimeout,
          reconnect,
          deafCheck,
          drainQuiet,
          closeTimeout,
          deleteHold,
          thinning,
          expiry,
          adopt,
          clock);
    }
  }
}
