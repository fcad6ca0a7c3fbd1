package io.ssyncd.node;

import io.ssyncd.log.LogConfig;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import java.net.InetAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * All that a node has to be told. A value object: whoever embeds a node makes one, the daemon reads
 * one from its file.
 *
 * @param dataDirectory a directory of its own, made if missing; the log's lies below it
 * @param log the members, and which of them this node is
 * @param feeds what is ingested without an operator's {@code start}
 * @param promotion what a promotion does
 * @param limits bounds of the table
 * @param digestEvery how often the leader has the members' tables compared while they change
 * @param materialise which sinks are kept current while another node leads
 * @param clockLimit beyond it the difference to a member's clock is warned of
 * @param warnings what the reader of the configuration has to say, shown in every status
 */
public record NodeConfig(
    Path dataDirectory,
    LogConfig log,
    List<Feed> feeds,
    Promotion promotion,
    Limits limits,
    Duration digestEvery,
    Materialise materialise,
    Duration clockLimit,
    List<Warning> warnings) {

  /** {@link #digestEvery} where nobody says otherwise. */
  public static final Duration DIGEST_EVERY = Duration.ofSeconds(30);

  /** {@link #clockLimit} where nobody says otherwise. */
  public static final Duration CLOCK_LIMIT = Duration.ofSeconds(1);

  public NodeConfig {
    feeds = List.copyOf(feeds);
    warnings = List.copyOf(warnings);
  }

  /** With sinks that are written on promotion alone. */
  public NodeConfig(
      Path dataDirectory,
      LogConfig log,
      List<Feed> feeds,
      Promotion promotion,
      Limits limits,
      Duration digestEvery,
      List<Warning> warnings) {
    this(
        dataDirectory,
        log,
        feeds,
        promotion,
        limits,
        digestEvery,
        Materialise.ON_PROMOTION,
        CLOCK_LIMIT,
        warnings);
  }

  /**
   * With the defaults of the daemon, and no address to follow: a node that is elected writes its
   * sinks, in the order of {@code feeds}, and then collects.
   */
  public NodeConfig(Path dataDirectory, LogConfig log, List<Feed> feeds) {
    this(
        dataDirectory,
        log,
        feeds,
        new Promotion(
            feeds.stream().map(Feed::kind).distinct().toList(),
            List.of(),
            Optional.empty(),
            Promotion.DEADLINE,
            Gate.PRIORITY),
        Limits.of(Map.of()),
        DIGEST_EVERY,
        List.of());
  }

  /** The same, with sinks that are kept current while another node leads. */
  public NodeConfig withMaterialise(Materialise which) {
    return new NodeConfig(
        dataDirectory, log, feeds, promotion, limits, digestEvery, which, clockLimit, warnings);
  }

  /**
   * Which sinks are kept current while another node leads; the others are written on promotion.
   *
   * @param kinds feeds of these kinds
   * @param exceptions feeds that are otherwise than their kind: whether they are kept current
   * @param pauses the shortest time between two writes of a feed of a kind
   * @param cpuPercent what all these writes together may take of one core, 1 to 100
   */
  public record Materialise(
      Set<Kind> kinds, Map<Feed, Boolean> exceptions, Map<Kind, Duration> pauses, int cpuPercent) {
    /** None is. */
    public static final Materialise ON_PROMOTION =
        new Materialise(Set.of(), Map.of(), Map.of(), 10);

    /** All of these kinds, every second at most, within a tenth of a core. */
    public static Materialise continuous(Set<Kind> kinds) {
      return new Materialise(kinds, Map.of(), Map.of(), ON_PROMOTION.cpuPercent);
    }

    public Materialise {
      kinds = Set.copyOf(kinds);
      exceptions = Map.copyOf(exceptions);
      pauses = Map.copyOf(pauses);
      if (cpuPercent < 1 || cpuPercent > 100) {
        throw new IllegalArgumentException(
            "the CPU limit must be 1 to 100 percent of a core, but is " + cpuPercent);
      }
    }

    /** Whether that feed's sink is kept current. */
    public boolean keeps(Feed feed) {
      return exceptions.getOrDefault(feed, kinds.contains(feed.kind()));
    }

    /** Whether none is. */
    public boolean isNone() {
      return kinds.isEmpty() && !exceptions.containsValue(true);
    }

    public Duration pause(Kind kind) {
      return pauses.getOrDefault(kind, Duration.ofSeconds(1));
    }
  }

  /**
   * What a promotion does.
   *
   * @param write the kinds to write, in this order
   * @param vip the node ingests only while one of these addresses is on this host; empty: always
   * @param trackFile the file that keepalived tracks
   * @param deadline after this long an unverified leader counts as degraded instead of not ready
   * @param gate what the track file says before that
   * @param following how leadership and the address find together
   */
  public record Promotion(
      List<Kind> write,
      List<InetAddress> vip,
      Optional<Path> trackFile,
      Duration deadline,
      Gate gate,
      Following following) {
    /** {@link #deadline} where nobody says otherwise. */
    public static final Duration DEADLINE = Duration.ofSeconds(10);

    public Promotion {
      write = List.copyOf(write);
      vip = List.copyOf(vip);
    }

    /**
     * Whether the address comes to the leader, by the track file; else clients stay where it is.
     */
    public boolean drawsAddress() {
      return trackFile.isPresent() && !following.leadership();
    }

    /** Without a word of keepalived; leadership follows the address if no track file draws it. */
    public Promotion(
        List<Kind> write,
        List<InetAddress> vip,
        Optional<Path> trackFile,
        Duration deadline,
        Gate gate) {
      this(
          write,
          vip,
          trackFile,
          deadline,
          gate,
          new Following(
              !vip.isEmpty() && trackFile.isEmpty(),
              Optional.empty(),
              List.of(),
              Following.HOLD_DOWN));
    }
  }

  /**
   * How leadership and the address that traffic comes to find together.
   *
   * @param leadership whether a node that the address comes to asks for leadership; else the
   *     address is expected to come to the leader, and leadership follows only if it does not
   * @param notifyFifo where keepalived says what becomes of its instances
   * @param instances those whose address counts; empty: all
   * @param holdDown how long the address has to stay where it is before leadership follows, should
   *     it come and go
   */
  public record Following(
      boolean leadership, Optional<Path> notifyFifo, List<String> instances, Duration holdDown) {
    /**
     * Long enough for an address to come to the leader (keepalived 2.2.7 takes 3 to 4 s with its
     * default advert_int of 1 s).
     */
    public static final Duration HOLD_DOWN = Duration.ofSeconds(5);

    public Following {
      instances = List.copyOf(instances);
    }
  }

  /** What the track file says of a node that is not ready. */
  public enum Gate {
    /** Nothing is added to its priority: the address may still come if no other node is better. */
    PRIORITY,
    /** The address stays away. */
    STRICT
  }

  /**
   * Bounds of the table; reached, new records are refused before they are proposed.
   *
   * @param maxHttpSessions over all farms
   * @param maxRecentEntries over all tables
   * @param others of other kinds; those that are not named have {@link #MAX_RECORDS}
   */
  public record Limits(int maxHttpSessions, int maxRecentEntries, Map<Kind, Integer> others) {
    /** How many records of a kind there may be where nobody says otherwise. */
    public static final int MAX_RECORDS = 1_000_000;

    public Limits {
      others = Map.copyOf(others);
    }

    /** With {@link #MAX_RECORDS} of each other kind. */
    public Limits(int maxHttpSessions, int maxRecentEntries) {
      this(maxHttpSessions, maxRecentEntries, Map.of());
    }

    /** Of each kind as many as are named, or {@link #MAX_RECORDS}. */
    public static Limits of(Map<Kind, Integer> most) {
      int sessions = MAX_RECORDS;
      int entries = MAX_RECORDS;
      Map<Kind, Integer> others = new EnumMap<>(Kind.class);
      for (Map.Entry<Kind, Integer> each : most.entrySet()) {
        if (!each.getKey().isReadByAll()) {
          others.put(each.getKey(), each.getValue());
        } else if (each.getKey().isProxy()) {
          sessions = each.getValue();
        } else {
          entries = each.getValue();
        }
      }
      return new Limits(sessions, entries, others);
    }

    /** How many records of a kind there may be. */
    public int most(Kind kind) {
      if (!kind.isReadByAll()) {
        return others.getOrDefault(kind, MAX_RECORDS);
      }
      return kind.isProxy() ? maxHttpSessions : maxRecentEntries;
    }
  }

  /** The same, as a member of another log, and with something more to be said in every status. */
  public NodeConfig with(LogConfig other, List<Warning> more) {
    List<Warning> all = new ArrayList<>(warnings);
    all.addAll(more);
    return new NodeConfig(
        dataDirectory, other, feeds, promotion, limits, digestEvery, materialise, clockLimit, all);
  }

  /** This node's name. */
  public String name() {
    return log.member();
  }

  /** Whether this node votes only. */
  public boolean witness() {
    return log.self().witness();
  }
}
