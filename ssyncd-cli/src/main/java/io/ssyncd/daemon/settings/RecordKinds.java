package io.ssyncd.daemon.settings;

import io.ssyncd.haproxy.HaproxySection;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.session.Kind;
import io.ssyncd.sink.nft.NftSection;
import io.ssyncd.sink.pound.HttpSection;
import io.ssyncd.sink.recent.RecentEndpoints;
import io.ssyncd.sink.recent.RecentSection;
import io.ssyncd.source.KindSettings;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.concurrent.ConcurrentSkipListMap;

/**
 * The registry of the kinds of records that the daemon replicates, with the configuration reader of
 * each kind.
 */
public final class RecordKinds {
  private static final SortedMap<Kind, Reader> ALL =
      new ConcurrentSkipListMap<>(
          Map.of(
              Kind.HTTP,
              HttpSection::read,
              Kind.RECENT,
              (section, maxRecords, data) ->
                  new RecentEndpoints(RecentSection.read(section).config(), data.resolve("recent")),
              Kind.NFT,
              (section, maxRecords, data) -> NftSection.read(section),
              Kind.HAPROXY,
              HaproxySection::read));

  private RecordKinds() {}

  /**
   * Reads the settings that are specific to one record kind. The daemon reads the settings common
   * to all kinds.
   */
  public interface Reader {
    /**
     * Reads the record kind's configuration section, and returns the factory that gives access to
     * its records. Errors must be recorded in {@code section}, not thrown.
     *
     * @param maxRecords the maximum number of replicated records of this kind
     * @param data the daemon's data directory, in which the record kind may create a subdirectory
     */
    EndpointFactory read(KindSettings section, int maxRecords, Path data);
  }

  /**
   * Registers a record kind. A program that embeds the daemon must call this method before starting
   * the daemon.
   */
  public static void add(Kind kind, Reader reader) {
    ALL.put(kind, reader);
  }

  /**
   * @hidden
   */
  public static List<String> names() {
    return ALL.keySet().stream().map(Kind::word).toList();
  }

  /**
   * @hidden
   */
  public static SortedMap<Kind, Reader> readersByKind() {
    return Collections.unmodifiableSortedMap(ALL);
  }
}
