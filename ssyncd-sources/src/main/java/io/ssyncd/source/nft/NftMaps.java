package io.ssyncd.source.nft;

import io.ssyncd.session.Bytes;
import java.io.Closeable;
import java.io.IOException;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Consumer;

/**
 * The nftables maps of this network namespace. Not thread-safe. A map that is not there (any more)
 * is a {@link java.nio.file.NoSuchFileException}.
 */
public interface NftMaps extends Closeable {
  /** All maps and sets that have a name, of all families and tables. */
  List<MapShape> all() throws IOException;

  /** The map of that name; empty if there is none. */
  Optional<MapShape> find(String name) throws IOException;

  /**
   * Shows the elements of a map. One that is missing need not be gone, and one may be shown twice:
   * the kernel begins anew for each piece, and elements expire meanwhile. Ask for it by {@link
   * #get}. Elements that limit a client are no sessions, and are not shown.
   */
  void list(MapShape map, Consumer<Element> each) throws IOException;

  /** Those elements of these keys that are there. */
  List<Element> get(MapShape map, Collection<Bytes> keys) throws IOException;

  /**
   * Deletes and adds in one transaction: all of it happens, or nothing. An element that is there is
   * to be deleted and added: older kernels ignore another time, and refuse other data. What has
   * expired is not added, and nothing gets more time than its timeout.
   *
   * @return what was refused, of some thousand elements the first one; empty if all is in place
   */
  List<Refusal> write(MapShape map, Collection<Bytes> delete, Collection<Element> add)
      throws IOException;

  /**
   * Returns a number that changes with every transaction in this network namespace, but not when
   * packets change elements; empty if it is not available.
   */
  default OptionalLong generation() throws IOException {
    return OptionalLong.empty();
  }

  /**
   * Reads what the active rules of a table do. The result may be inconsistent if the rules change
   * meanwhile.
   *
   * @param table {@code FAMILY TABLE}
   * @return empty if this implementation cannot read rules
   */
  default Optional<TableRules> rules(String table) throws IOException {
    return Optional.empty();
  }

  /** Lets go of the kernel; nothing there changes. */
  @Override
  void close();
}
