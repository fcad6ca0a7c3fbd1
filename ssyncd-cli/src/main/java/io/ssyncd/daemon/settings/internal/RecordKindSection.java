package io.ssyncd.daemon.settings.internal;

import static io.ssyncd.source.settings.CommonKindSettings.MAX_ENTRIES;
import static io.ssyncd.source.settings.CommonKindSettings.MAX_SESSIONS;

import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.HostWarning;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.source.settings.CommonKindSettings;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The settings that the configuration sections {@code http}, {@code recent} and {@code nft} have in
 * common.
 *
 * <p>Three of them control standby sync, in which a follower continuously writes replicated records
 * to its Pound or kernel.
 *
 * @param feeds the farms or tables that are replicated automatically, without {@code ssyncdctl
 *     start}
 * @param maxRecords the maximum number of replicated records of this kind
 * @param continuousStandbySync whether standby sync is enabled for farms or tables that have no
 *     override
 * @param standbySyncOverrides whether standby sync is enabled, for each farm that has its own
 *     setting
 * @param standbySyncInterval the minimum interval between two standby sync writes
 */
record RecordKindSection(
    List<Feed> feeds,
    int maxRecords,
    boolean continuousStandbySync,
    Map<Feed, Boolean> standbySyncOverrides,
    Duration standbySyncInterval) {
  /** Includes the queues at their limits. */
  private static final long HEAP_BYTES_WITHOUT_ENTRIES = 80 << 20;

  /** Covers a record, its mirrored copies and the garbage collector, for keys up to 64 bytes. */
  private static final int HEAP_BYTES_PER_STICK_ENTRY = 500;

  static RecordKindSection read(Kind kind, ConfigSection section) {
    List<Feed> feeds = new ArrayList<>();
    Map<Feed, Boolean> standbySyncOverrides = new TreeMap<>();
    if (kind.isProxy()) {
      ConfigSection farms = section.section("farms");
      for (String name : farms.names()) {
        try {
          Feed feed = Feed.of(new Scope(kind, name));
          feeds.add(feed);
          CommonKindSettings.FARM_STANDBY_SYNC
              .read(farms.section(name))
              .ifPresent(continuous -> standbySyncOverrides.put(feed, continuous));
        } catch (IllegalArgumentException e) {
          farms.wrong(name, "is not a valid farm name: " + e.getMessage());
        }
      }
    } else if (CommonKindSettings.ENABLED.read(section)) {
      feeds.add(new Feed(kind, Feed.ALL_TABLES));
    }
    return new RecordKindSection(
        feeds,
        readMaxRecords(kind, section),
        kind == Kind.HAPROXY || CommonKindSettings.STANDBY_SYNC.read(section),
        standbySyncOverrides,
        CommonKindSettings.standbySyncInterval(kind).read(section));
  }

  private static int readMaxRecords(Kind kind, ConfigSection section) {
    int max = (kind.isProxy() ? MAX_SESSIONS : MAX_ENTRIES).read(section);
    return kind == Kind.HAPROXY && !MAX_ENTRIES.isSet(section)
        ? Math.min(max, stickEntriesThatFit(Runtime.getRuntime().maxMemory()))
        : max;
  }

  /**
   * Clients can fill any stick table, so the default limit must fit into the heap. Otherwise a
   * flood would end all daemons at once.
   */
  static int stickEntriesThatFit(long heapBytes) {
    long forEntries = Math.max(heapBytes - HEAP_BYTES_WITHOUT_ENTRIES, heapBytes / 8);
    return (int) Math.min(Integer.MAX_VALUE, forEntries / HEAP_BYTES_PER_STICK_ENTRY);
  }

  /**
   * Returns a warning if the section of a record kind other than {@code http} exists but omits the
   * key {@code enabled}. An explicit {@code false} is deliberate and causes no warning.
   */
  static Optional<Warning> warningIfImplicitlyDisabled(Kind kind, ConfigSection section) {
    if (kind.isProxy() || !section.present() || CommonKindSettings.ENABLED.isSet(section)) {
      return Optional.empty();
    }
    return Optional.of(
        HostWarning.SECTION_NOT_ENABLED.createWarning(
            "The section %1$s lacks enabled = true, so this member does not replicate %1$s records automatically. Set %1$s.enabled = true to replicate them, or false to silence this warning."
                .formatted(kind.word())));
  }
}
