package io.ssyncd.testkit;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.HashMap;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Collects the keys of committed sticky sessions by watching the changes that each member applies.
 * Tests use the keys to verify that no committed session is lost, unless it expires.
 *
 * <p>Call the methods from one thread. Background threads add the keys.
 */
public final class CommittedSessionKeyCollector implements AutoCloseable {
  private final Map<String, Long> firstSeen = new ConcurrentHashMap<>();
  private final Map<Long, WatchCommandClient> streamsByPid = new HashMap<>();

  /**
   * Starts collecting the keys of committed sessions from each running daemon, by opening a {@code
   * watch} stream on its control socket. Daemons that already have a stream are skipped. The
   * daemons must already accept control connections.
   */
  public CommittedSessionKeyCollector startCollectingCommittedKeys(DaemonCluster cluster) {
    try {
      for (TestClusterMember member : cluster.runningMembers()) {
        if (!streamsByPid.containsKey(member.daemonProcess().pid())) {
          streamsByPid.put(
              member.daemonProcess().pid(),
              WatchCommandClient.open(member.controlSocket(), firstSeen::putIfAbsent));
        }
      }
      return this;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  public int sessionKeyCount() {
    return firstSeen.size();
  }

  /** Returns a copy of the committed session keys collected so far. */
  public Set<String> sessionKeys() {
    return Set.copyOf(firstSeen.keySet());
  }

  public long countKeysWithPrefix(String prefix) {
    return firstSeen.keySet().stream().filter(key -> key.startsWith(prefix)).count();
  }

  /**
   * Returns the earliest {@link System#nanoTime} at which a member reported a committed key with
   * the prefix, or empty if no member has.
   */
  public OptionalLong earliestCommitTimeNanos(String keyPrefix) {
    return firstSeen.entrySet().stream()
        .filter(seen -> seen.getKey().startsWith(keyPrefix))
        .mapToLong(Map.Entry::getValue)
        .min();
  }

  /** Returns the committed keys that are missing from the member's replicated state, sorted. */
  public Set<String> findKeysMissingOnMember(TestClusterMember member, String farm) {
    Set<String> missing = new TreeSet<>(firstSeen.keySet());
    try {
      ControlSocketClient.Reply table =
          member.sendRequest(
              ControlSocketClient.newRequest("show")
                  .put("kind", "http")
                  .put("scope", farm)
                  .put("reveal", true));
      for (JsonNode session : table.items()) {
        missing.remove(session.path("key").asText());
      }
      return missing;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public void close() {
    try {
      for (WatchCommandClient stream : streamsByPid.values()) {
        stream.close();
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
