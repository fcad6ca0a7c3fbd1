package io.ssyncd.source.nft;

import io.ssyncd.node.HostClock;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.source.polled.ProcessorTime;
import io.ssyncd.source.polled.Reporter;
import io.ssyncd.source.polled.SourceHealth;
import java.io.IOException;
import java.util.Collection;
import java.util.HashSet;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Discovers which configured nftables maps exist, and keeps a tracker for each. The records of a
 * map that disappears stay in the cluster, and are written back when the rules are reloaded.
 *
 * <p>One instance belongs to one poller. Only the poller thread calls {@link #look}.
 */
final class FollowedMaps {
  /**
   * The pause between map discoveries is at least this multiple of their CPU time, because some
   * hosts have thousands of sets.
   */
  private static final int SHARE = 100;

  private static final long MISSING_CHECK_NANOS = TimeUnit.SECONDS.toNanos(5);
  private static final Logger log = LoggerFactory.getLogger(FollowedMaps.class);

  private final NftConfig config;
  private final Predicate<MapShape> anew;
  private final SourceHealth health;
  private final Reporter reporter;
  private final HostClock clock;
  private final NavigableMap<String, FollowedMap> present = new ConcurrentSkipListMap<>();
  private boolean first = true;
  private volatile boolean stale = true;
  private long dueAt = System.nanoTime();
  private long dueIfStaleAt = dueAt;
  private long missingCheckedAt;
  private boolean emptied;

  /**
   * @param anew tests whether a map was re-created since ssyncd last wrote to it
   */
  FollowedMaps(
      NftConfig config,
      Predicate<MapShape> anew,
      SourceHealth health,
      Reporter reporter,
      HostClock clock) {
    this.config = config;
    this.anew = anew;
    this.health = health;
    this.reporter = reporter;
    this.clock = clock;
  }

  /** Returns the sorted names of the maps that the last discovery found. */
  Set<String> names() {
    return present.keySet();
  }

  /** Returns the trackers of the maps that the last discovery found. */
  Collection<FollowedMap> all() {
    return present.values();
  }

  /** Returns the tracker of the named map, or null if the map is not tracked. */
  @Nullable FollowedMap get(String name) {
    return present.get(name);
  }

  /** See {@link NftSource#has}. */
  boolean has(MapShape map, Bytes key) {
    FollowedMap followed = present.get(map.name());
    return followed != null
        && followed.shape().identity().equals(map.identity())
        && followed.has(key);
  }

  /**
   * Brings the next discovery of maps forward, because the ruleset may have changed. May be called
   * from any thread.
   */
  void missed() {
    stale = true;
  }

  long idle(long now) {
    return (stale ? dueIfStaleAt : dueAt) - now;
  }

  /**
   * Lists the kernel's maps and updates the trackers if a discovery is due. Returns whether a
   * discovery ran.
   */
  boolean look(NftMaps maps, long now) throws IOException {
    if (idle(now) > 0) {
      return false;
    }
    stale = false;
    long begin = ProcessorTime.nanos();
    Map<String, MapShape> there = new TreeMap<>();
    Set<String> all = new HashSet<>();
    for (MapShape map : maps.all()) {
      all.add(map.name());
      if (config.maps().match(map.name())) {
        there.put(map.name(), map);
      }
    }
    long least = SHARE * (ProcessorTime.nanos() - begin);
    dueIfStaleAt = now + least;
    dueAt = now + Math.max(least, config.interval().toNanos());
    Map<String, MapShape> followed = new TreeMap<>(there);
    followed.values().removeIf(map -> map.objection().isPresent());
    for (String name : Set.copyOf(present.keySet())) {
      if (!followed.containsKey(name)) {
        present.remove(name);
        log.warn(
            "The nftables map {} has disappeared. Its elements stay in the replicated state.",
            name);
      }
    }
    followed.values().forEach(this::follow);
    first = false;
    if (now - missingCheckedAt >= MISSING_CHECK_NANOS) {
      missingCheckedAt = now;
      nameTheMissing(all);
    }
    return true;
  }

  private void follow(MapShape map) {
    FollowedMap before = present.get(map.name());
    if (before != null && before.shape().identity().equals(map.identity())) {
      return;
    }
    present.put(map.name(), new FollowedMap(map, reporter, clock, config.refreshPercent()));
    int held = reporter.table().counts().getOrDefault(new Scope(Kind.NFT, map.name()), 0);
    if ((!first || anew.test(map)) && held > 0) {
      String text =
          "The nftables map "
              + map.name()
              + " was re-created. Restoring its "
              + held
              + " replicated elements.";
      log.warn(text);
      boolean unused = health.warn(WarningCatalogue.TABLE_EMPTIED.code(), map.name(), text);
      emptied = true;
    }
  }

  /** Returns whether a map with replicated elements was re-created since the last call. */
  boolean emptied() {
    boolean was = emptied;
    emptied = false;
    return was;
  }

  private void nameTheMissing(Set<String> there) {
    health.clear(WarningCatalogue.NFT_MAP_MISSING.code());
    for (String glob : config.maps().unfit(there)) {
      health.warn(
          WarningCatalogue.NFT_MAP_MISSING.code(),
          glob,
          "No nftables map on this host matches \""
              + glob
              + "\" in nft.maps. Load the farm's rules, or correct the name.");
    }
    config
        .backends()
        .forEach(
            (glob, set) -> {
              if (!there.contains(set)) {
                health.warn(
                    WarningCatalogue.NFT_MAP_MISSING.code(),
                    set,
                    "The set "
                        + set
                        + ", named in nft.backends, does not exist. Elements are written without"
                        + " checking that their backend exists.");
              }
            });
    reporter
        .table()
        .counts()
        .forEach(
            (scope, count) -> {
              String name = scope.name();
              if (scope.kind() == Kind.NFT && config.maps().match(name) && !there.contains(name)) {
                health.warn(
                    WarningCatalogue.NFT_MAP_MISSING.code(),
                    name,
                    "The nftables map "
                        + name
                        + " does not exist on this host. Its "
                        + count
                        + " elements stay in the replicated state. Load the farm's rules.");
              }
            });
  }
}
