package io.ssyncd.source.nft;

import java.nio.file.NoSuchFileException;
import java.util.Map;
import java.util.Optional;

/**
 * The qualified name of an nftables map: {@code FAMILY TABLE MAP}.
 *
 * @param family the family's number in netlink messages
 */
record MapName(int family, String table, String map) {
  /** The families that an nftables table can have, with their numbers from {@code enum nfproto}. */
  private static final Map<String, Integer> FAMILIES =
      Map.of("inet", 1, "ip", 2, "arp", 3, "netdev", 5, "bridge", 7, "ip6", 10);

  /**
   * Parses {@code FAMILY TABLE MAP}. Returns empty if the name is malformed or the family is
   * unknown.
   */
  static Optional<MapName> parse(String name) {
    String[] parts = name.split(" ", 3);
    Integer family = FAMILIES.get(parts[0]);
    return parts.length < 3 || family == null
        ? Optional.empty()
        : Optional.of(new MapName(family, parts[1], parts[2]));
  }

  static MapName of(MapShape map) throws NoSuchFileException {
    return parse(map.name()).orElseThrow(() -> new NoSuchFileException(map.name()));
  }

  /** Returns this name with an empty map part, which identifies the table. */
  MapName containingTable() {
    return new MapName(family, table, "");
  }

  /** Returns the name in nft syntax. */
  @Override
  public String toString() {
    String word =
        FAMILIES.entrySet().stream()
            .filter(each -> each.getValue() == family)
            .map(Map.Entry::getKey)
            .findFirst()
            .orElse("family-" + family);
    return word + " " + table + " " + map;
  }
}
