package io.ssyncd.testkit.differential;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;

/**
 * The parts of a site's configuration that an operator changes.
 *
 * @param servers the servers of every backend, in the order of the file
 * @param tableSize always large enough for all clients, because HAProxy's choice of an entry to
 *     evict is not reproducible
 * @param hasBlog whether the site has a further backend with its own table
 */
record Deployment(List<Server> servers, int tableSize, boolean storesMoreData, boolean hasBlog) {
  private static final int LARGE_TABLE = 100_000;
  private static final int SMALL_TABLE = 2_000;

  /** A server's name ends with {@code suffix}, and its address ends with {@code machine}. */
  record Server(String suffix, int machine) {}

  enum Change {
    ADD_SERVER,
    REMOVE_SERVER,
    REORDER_SERVERS,
    RENAME_SERVER,
    ADD_OR_REMOVE_TABLE,
    RESIZE_TABLES,
    STORE_MORE_DATA;

    boolean affectsServers() {
      return compareTo(RENAME_SERVER) <= 0;
    }
  }

  static Deployment initial(Site site, boolean hasBlog) {
    List<Server> servers =
        IntStream.rangeClosed(1, site.servers()).mapToObj(i -> new Server("" + i, i)).toList();
    return new Deployment(servers, LARGE_TABLE, false, hasBlog);
  }

  List<Integer> machines() {
    return servers.stream().map(Server::machine).toList();
  }

  Deployment apply(Change change, Random random) {
    List<Server> changed = new ArrayList<>(servers);
    int index = random.nextInt(servers.size());
    switch (change) {
      case ADD_SERVER -> {
        int machine = Collections.max(machines()) + 1;
        changed.add(
            random.nextBoolean() ? index : servers.size(), new Server("" + machine, machine));
      }
      case REMOVE_SERVER -> changed.remove(index);
      case REORDER_SERVERS -> Collections.rotate(changed, Math.max(1, index));
      case RENAME_SERVER -> {
        Server old = servers.get(index);
        changed.set(index, new Server(old.suffix() + "-new", old.machine()));
      }
      default -> {}
    }
    int otherSize = tableSize == LARGE_TABLE ? SMALL_TABLE : LARGE_TABLE;
    return new Deployment(
        List.copyOf(changed),
        change == Change.RESIZE_TABLES ? otherSize : tableSize,
        storesMoreData || change == Change.STORE_MORE_DATA,
        hasBlog ^ (change == Change.ADD_OR_REMOVE_TABLE));
  }
}
