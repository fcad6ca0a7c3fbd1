package io.ssyncd.source.pound;

import io.ssyncd.node.HostClock;
import io.ssyncd.node.Reason;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A farm's pound.cfg as it is on disk, and as the running Pound has read it, which need not be the
 * same. Read again when asked to, and remembered in between, so that the thread that reads the link
 * never waits for a disk. Thread-safe.
 *
 * <p>What was read last still says where sessions are when the file is gone or broken. TTLs are
 * only those that Pound has read.
 */
public final class FarmFile {
  private static final Logger log = LoggerFactory.getLogger(FarmFile.class);

  private static final long LEAST_ABSENT_MS = Duration.ofHours(24).toMillis();

  private final String farm;
  private final Optional<Path> path;
  private final ReadByPound readByPound;
  private volatile Reading reading = new Reading(null, null);
  private volatile @Nullable Bound bound;

  /** What was read: the last good configuration, and what is wrong now. */
  private record Reading(@Nullable PoundFarm farm, @Nullable Warning problem) {}

  /** The process that is connected, and what it has read; null if that is not known. */
  private record Bound(Peer peer, @Nullable PoundFarm farm) {}

  /**
   * What may be written to a Pound.
   *
   * @param config what describes the running process; null if nothing does
   * @param reason why nothing does
   * @param text the same in words
   */
  public record Description(@Nullable FarmConfig config, @Nullable Reason reason, String text) {}

  /**
   * A farm's file, not read yet.
   *
   * @param path absent if none is known
   */
  public FarmFile(String farm, Optional<Path> path) {
    this(farm, path, Optional.empty());
  }

  /**
   * A farm's file, not read yet.
   *
   * @param path absent if none is known
   * @param kept a directory of this daemon's, where copies of what Pounds have read are kept
   */
  public FarmFile(String farm, Optional<Path> path, Optional<Path> kept) {
    this.farm = farm;
    this.path = path;
    this.readByPound = new ReadByPound(kept.map(directory -> new KeptFarm(directory, farm)));
  }

  /** Reads the file. A problem is kept as a warning, and logged once. */
  public synchronized void refresh() {
    Reading before = reading;
    Reading now = read(before.farm());
    reading = now;
    if (now.problem() != null && !now.problem().equals(before.problem())) {
      log.warn("Farm {}: {}", farm, now.problem().text());
    }
    if (now.problem() == null && now.farm() != null) {
      readByPound.seen(now.farm());
    } else {
      readByPound.unseen();
    }
    Bound last = bound;
    if (last != null && last.farm() == null) {
      bind(last.peer());
    }
  }

  private Reading read(@Nullable PoundFarm last) {
    if (path.isEmpty()) {
      return new Reading(null, null);
    }
    Path file = path.get();
    if (!Files.exists(file)) {
      return new Reading(
          last,
          WarningCatalogue.NO_CONFIGURATION.with(
              "the Pound configuration file " + file + " does not exist"));
    }
    try {
      return new Reading(PoundFarm.read(file, farm), null);
    } catch (FarmConfigException e) {
      return new Reading(
          last, WarningCatalogue.CONFIGURATION_ERROR.with(String.valueOf(e.getMessage())));
    }
  }

  /** That process is connected: from now on what it has read counts. */
  synchronized void bind(Peer peer) {
    PoundFarm read = readByPound.by(peer);
    bound = new Bound(peer, read);
  }

  /** What was read last; null if nothing could be. */
  public @Nullable FarmConfig config() {
    PoundFarm now = reading.farm();
    return now == null ? null : now.config();
  }

  /** What the connected Pound has read; null if that is not known, or none was connected yet. */
  public @Nullable PoundFarm running() {
    Bound now = bound;
    return now == null ? null : now.farm();
  }

  /** What is known best: what Pound has read, else what the file says. */
  public @Nullable PoundFarm farm() {
    PoundFarm running = running();
    return running == null ? reading.farm() : running;
  }

  /** What the file says if its Pound has read something else; null if it has not. */
  public @Nullable PoundFarm pending() {
    PoundFarm running = running();
    PoundFarm file = reading.farm();
    return running == null || file == null || running.saysTheSameAs(file) ? null : file;
  }

  /** The farm's name as its Pound has it, see {@link FarmConfig#name}. */
  String nameInPound() {
    FarmConfig config = config();
    return config == null ? farm : config.name();
  }

  /** Whose the farm's Pound is by its file; absent if that does not say. */
  Optional<String> user() {
    return Optional.ofNullable(config()).map(FarmConfig::user).filter(name -> !name.isEmpty());
  }

  /** What is wrong with the file now. */
  public List<Warning> warnings() {
    Reading now = reading;
    List<Warning> all = new ArrayList<>();
    if (now.problem() != null) {
      all.add(now.problem());
    }
    unprepared().filter(warning -> now.problem() == null).ifPresent(all::add);
    PoundFarm pending = pending();
    if (pending != null) {
      all.add(
          WarningCatalogue.RESTART_PENDING.with(
              "The services, backends or session settings in "
                  + pending.config().file()
                  + " have changed since Pound read the file. Restart Pound to apply the"
                  + " changes."));
    }
    PoundFarm known = farm();
    if (known != null && known.config().globalSessions()) {
      all.add(
          WarningCatalogue.GLOBAL_SESSIONS.with(
              path.map(Path::toString).orElse(farm)
                  + " has sticky sessions in global services (outside any listener). Pound does not"
                  + " report which service these sessions belong to, so they are lost at a"
                  + " failover. Move these services into listeners."));
    }
    return all;
  }

  /**
   * Why nothing can be written to the connected Pound though its file can be read: nobody knows
   * what it has read.
   */
  public Optional<Warning> unprepared() {
    Bound now = bound;
    if (path.isEmpty() || now == null || now.farm() != null) {
      return Optional.empty();
    }
    Warning problem = reading.problem();
    if (problem != null) {
      return Optional.of(problem);
    }
    return Optional.of(
        WarningCatalogue.CONFIGURATION_NEWER_THAN_PROCESS.with(newer(path.get(), now.peer())));
  }

  private static String newer(Path file, Peer peer) {
    return file
        + " was changed after Pound (pid "
        + peer.process().pid()
        + ") read it, so ssyncd does not know which configuration Pound uses, and no sessions can"
        + " be written; restart this Pound";
  }

  /**
   * Whether it is known what that process has read: Pound reads its file once, when it starts, and
   * a wrong service number kills it.
   */
  public synchronized Description describing(Peer peer) {
    PoundFarm read = readBy(peer);
    if (read != null) {
      return new Description(read.config(), null, "");
    }
    Reading now = reading;
    if (now.problem() != null || now.farm() == null || path.isEmpty()) {
      String text =
          now.problem() == null ? "no pound.cfg is known for this farm" : now.problem().text();
      return new Description(null, Reason.NO_CONFIGURATION, text);
    }
    return new Description(null, Reason.CONFIGURATION_NEWER_THAN_PROCESS, newer(path.get(), peer));
  }

  /** What that process has read; null if it is not known. */
  public synchronized @Nullable PoundFarm readBy(Peer peer) {
    Bound last = bound;
    return last != null && last.peer().process().equals(peer.process())
        ? last.farm()
        : readByPound.by(peer);
  }

  /**
   * The TTL of a session's service in milliseconds, by either key, as Pound has read it; 0 if that
   * is not known.
   */
  long ttlMs(HttpKey key) {
    PoundFarm read = running();
    FarmConfig.Service service = read == null ? null : read.service(key);
    return service == null || !service.keepsSessions() ? 0 : service.ttl().toMillis();
  }

  /**
   * How long sessions are kept, in milliseconds, whose TTL is not known, for their service is gone,
   * or nobody knows what Pound has read: a day, or as long as any session of the farm may live; 0
   * if there is no file to tell.
   */
  long absentMs() {
    PoundFarm known = farm();
    return known == null ? 0 : Math.max(LEAST_ABSENT_MS, known.longestTtlMs());
  }

  /**
   * Whether a session has outlived its service's TTL; false if that is not known. Pound drops it at
   * its sweep when {@code lastAccess < now - TTL}, in whole seconds. False as well for one that may
   * only look so, because the clock was set forward.
   */
  boolean expired(HttpSession session, HostClock clock) {
    long ttl = ttlMs(session.key());
    return ttl > 0
        && session.lastAccessMs() / 1000 + ttl / 1000 < clock.clusterMillis() / 1000
        && !clock.wasSetForwardWithin(ttl);
  }

  /** The service of a session, by either key; null if it is not known. */
  FarmConfig.@Nullable Service service(HttpKey key) {
    PoundFarm known = farm();
    return known == null ? null : known.service(key);
  }
}
