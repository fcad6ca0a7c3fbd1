package io.ssyncd.log.atomix;

import io.ssyncd.log.atomix.net.NetworkFaultInjector;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;

/**
 * A network in which a test partitions and delays messages. A partition drops messages silently and
 * leaves connections open.
 */
final class FaultyNetwork implements NetworkFaultInjector {
  private final Set<String> cut = ConcurrentHashMap.newKeySet();
  private final Set<String> off = ConcurrentHashMap.newKeySet();
  private final Map<String, Integer> slow = new ConcurrentHashMap<>();

  @Override
  public boolean allowsMessage(String from, String to) {
    return !cut.contains(from + ">" + to) && !off.contains(from) && !off.contains(to);
  }

  @Override
  public long simulatedMessageDelayMillis(String from, String to) {
    int most = slow.getOrDefault(from + ">" + to, 0);
    return most == 0 ? 0 : ThreadLocalRandom.current().nextLong(most + 1L);
  }

  void cutOneWay(String from, String to) {
    cut.add(from + ">" + to);
  }

  void isolate(String member, Iterable<String> others) {
    for (String other : others) {
      if (!other.equals(member)) {
        cutOneWay(member, other);
        cutOneWay(other, member);
      }
    }
  }

  /**
   * Delays each message in one direction by a random time up to the given limit, so messages can be
   * reordered.
   */
  void addRandomDelay(String from, String to, int maxDelayMillis) {
    slow.put(from + ">" + to, maxDelayMillis);
  }

  /** Removes all partitions and delays. */
  void heal() {
    cut.clear();
    slow.clear();
  }

  /**
   * Drops all messages to and from the member until {@link #reconnect} is called. {@link #heal}
   * does not undo this.
   */
  void disconnect(String member) {
    off.add(member);
  }

  void reconnect(String member) {
    off.remove(member);
  }
}
