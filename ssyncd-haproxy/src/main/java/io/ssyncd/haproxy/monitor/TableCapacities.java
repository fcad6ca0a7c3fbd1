package io.ssyncd.haproxy.monitor;

import io.ssyncd.node.peer.TableCapacity;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Derives each table's capacity from the sizes that the balancers have reported. A balancer's last
 * known sizes count for as long as it is a member, so that a restart of the largest one evicts
 * nothing. Thread-safe.
 */
final class TableCapacities {
  /** Stands for this member. No member can have this name. */
  private static final String SELF = "";

  private static final int UNKNOWN_SIZE = Integer.MAX_VALUE;

  private final Map<String, Map<String, Integer>> sizesByMember = new HashMap<>();
  private volatile Map<String, Integer> largestSizes = Map.of();
  private volatile Map<String, TableCapacity> capacities = Map.of();

  /**
   * @param own the local tables, as in {@link Inventory#tableSizes}
   * @param reported the same for each other balancer whose inventory is current
   * @param otherBalancers all other balancers, whether or not they are reachable
   * @param nopurge the local tables that have this keyword. While that is null, no table may evict.
   */
  synchronized void update(
      Map<String, Integer> own,
      Map<String, Map<String, Integer>> reported,
      Set<String> otherBalancers,
      @Nullable Set<String> nopurge) {
    remember(SELF, own);
    reported.forEach(this::remember);
    sizesByMember.keySet().removeIf(name -> !name.equals(SELF) && !otherBalancers.contains(name));
    Map<String, Integer> largest = new HashMap<>();
    Set<String> partlyUnknown = new HashSet<>();
    for (Map<String, Integer> sizes : sizesByMember.values()) {
      sizes.forEach(
          (table, size) -> {
            if (size == UNKNOWN_SIZE) {
              partlyUnknown.add(table);
            } else {
              largest.merge(table, size, Math::max);
            }
          });
    }
    boolean allReported = sizesByMember.keySet().containsAll(otherBalancers);
    Map<String, TableCapacity> updated = new HashMap<>();
    largest.forEach(
        (table, size) ->
            updated.put(
                table,
                new TableCapacity(
                    size,
                    !allReported || partlyUnknown.contains(table),
                    nopurge != null && nopurge.contains(table))));
    largestSizes = largest;
    capacities = nopurge == null ? Map.of() : updated;
  }

  private void remember(String member, Map<String, Integer> reported) {
    Map<String, Integer> before = sizesByMember.getOrDefault(member, Map.of());
    Map<String, Integer> sizes = new HashMap<>(reported);
    sizes.replaceAll(
        (table, size) -> size == UNKNOWN_SIZE ? before.getOrDefault(table, size) : size);
    sizesByMember.put(member, sizes);
  }

  boolean isLargerAnywhere(String table, int size) {
    return largestSizes.getOrDefault(table, 0) > size;
  }

  TableCapacity of(String table) {
    return capacities.getOrDefault(table, TableCapacity.UNKNOWN);
  }
}
