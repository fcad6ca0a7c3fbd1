package io.ssyncd.sink.nft;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.nft.FieldType;
import io.ssyncd.source.nft.FieldTypes;
import io.ssyncd.source.nft.MapShape;
import io.ssyncd.source.nft.NftConfig.RecentTables;
import io.ssyncd.source.nft.NftEntry;
import io.ssyncd.table.TableView;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;

/**
 * Converts the xt_recent entries of an iptables farm to nftables map elements. Such a farm has one
 * xt_recent table per backend, with the backend's firewall mark in the table's name.
 */
final class XtRecentToNftConverter {
  private static final FieldTypes MARK = new FieldTypes(List.of(FieldType.MARK));
  private static final FieldTypes IPV4 = new FieldTypes(List.of(FieldType.IPV4_ADDR));
  private static final FieldTypes IPV6 = new FieldTypes(List.of(FieldType.IPV6_ADDR));
  private static final int HEXADECIMAL = 16;
  private static final long SECOND = 1_000;

  private final RecentTables tables;
  private final String namePrefix;
  private final String nameSuffix;

  XtRecentToNftConverter(RecentTables tables) {
    this.tables = tables;
    int star = tables.tables().indexOf('*');
    this.namePrefix = tables.tables().substring(0, star);
    this.nameSuffix = tables.tables().substring(star + 1);
  }

  static boolean isAddressToMarkMap(MapShape map) {
    return map.data().equals(MARK) && (map.key().equals(IPV4) || map.key().equals(IPV6));
  }

  boolean matchesXtRecentTablePattern(Scope scope) {
    return scope.kind() == Kind.RECENT && parseFirewallMarkFromTableName(scope.name()).isPresent();
  }

  /**
   * Extracts the backend's firewall mark from a table name. Returns empty if the name does not
   * match the pattern.
   */
  private OptionalLong parseFirewallMarkFromTableName(String table) {
    int end = table.length() - nameSuffix.length();
    if (end <= namePrefix.length()
        || !table.startsWith(namePrefix)
        || !table.endsWith(nameSuffix)) {
      return OptionalLong.empty();
    }
    try {
      return OptionalLong.of(
          Integer.parseUnsignedInt(table.substring(namePrefix.length(), end), HEXADECIMAL));
    } catch (NumberFormatException e) {
      // The name has no hexadecimal firewall mark between the prefix and suffix, so the table is
      // unrelated.
      return OptionalLong.empty();
    }
  }

  int countEntriesInMatchingTables(TableView replicatedState) {
    return replicatedState.counts().entrySet().stream()
        .filter(each -> matchesXtRecentTablePattern(each.getKey()))
        .mapToInt(Map.Entry::getValue)
        .sum();
  }

  /**
   * Converts the replicated xt_recent entries to one map element per client. Clients with a
   * different IP version than the map are skipped. An element's value is the firewall mark of the
   * backend that the client used last.
   */
  Collection<NftEntry> convertEntriesToMapElements(MapShape map, TableView replicatedState) {
    int length = map.key().bytes();
    Map<Bytes, NftEntry> latest = new HashMap<>();
    for (Scope scope : replicatedState.counts().keySet()) {
      if (!matchesXtRecentTablePattern(scope)) {
        continue;
      }
      Bytes mark = markToBytes(parseFirewallMarkFromTableName(scope.name()).orElseThrow());
      for (SessionRecord record : replicatedState.records(scope)) {
        if (record instanceof RecentEntry entry && entry.key().address().length() == length) {
          NftEntry element =
              new NftEntry(
                  map.name(),
                  map.key(),
                  entry.key().address(),
                  MARK,
                  mark,
                  tables.seconds() * SECOND,
                  entry.lastSeenMs());
          latest.merge(element.key(), element, (a, b) -> b.usedMs() > a.usedMs() ? b : a);
        }
      }
    }
    return latest.values();
  }

  int countEntriesWithMismatchedIpVersion(MapShape map, TableView replicatedState) {
    int length = map.key().bytes();
    return (int)
        replicatedState.counts().keySet().stream()
            .filter(this::matchesXtRecentTablePattern)
            .flatMap(scope -> replicatedState.records(scope).stream())
            .filter(
                record ->
                    record instanceof RecentEntry entry && entry.key().address().length() != length)
            .count();
  }

  boolean hasSameTableNamePattern(XtRecentToNftConverter other) {
    return tables.tables().equals(other.tables.tables());
  }

  /** Returns the key of the xt_recent entry from which the element would be converted. */
  RecentKey sourceKeyOf(NftEntry element) {
    String mark = Integer.toHexString(ByteBuffer.wrap(element.data().toArray()).getInt());
    return new RecentKey(namePrefix + mark + nameSuffix, element.key());
  }

  @Override
  public String toString() {
    return tables.tables();
  }

  private static Bytes markToBytes(long mark) {
    return Bytes.of(ByteBuffer.allocate(Integer.BYTES).putInt((int) mark).array());
  }
}
