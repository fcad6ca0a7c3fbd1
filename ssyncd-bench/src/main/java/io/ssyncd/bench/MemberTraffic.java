package io.ssyncd.bench;

import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.Host;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * One reading of the kernel's byte counters for the TCP connections between members. They count
 * each byte of payload once, and no IP or TCP headers.
 */
record MemberTraffic(List<Host> hosts, Map<String, Long> receivedBySocket) {
  private static final Pattern SOCKET =
      Pattern.compile("(?m)^\\S+ +\\d+ +\\d+ +(\\S+ +\\S+).* bytes_received:(\\d+)");

  static MemberTraffic read(List<Host> hosts) {
    Map<String, Long> received = new HashMap<>();
    Matcher socket =
        SOCKET.matcher(ExternalCommand.run(List.of("ss", "-tinHO")).assertSuccess().stdout());
    while (socket.find()) {
      // Java's sockets have addresses such as [::ffff:127.1.2.3].
      String ends = socket.group(1).replace("]", "").replaceAll(" +", " ") + " ";
      if (hosts.stream().anyMatch(host -> ends.contains(host.address() + ":" + Host.PORT + " "))) {
        received.put(ends, Long.parseLong(socket.group(2)));
      }
    }
    if (received.isEmpty()) {
      throw new IllegalStateException("ss shows no connection between the members.");
    }
    return new MemberTraffic(hosts, received);
  }

  /** Returns whether all connections of this reading are still open. */
  boolean isStillConnected() {
    return read(hosts).receivedBySocket.keySet().containsAll(receivedBySocket.keySet());
  }

  /** Returns the bytes since this reading. Those of connections that have closed are missing. */
  long bytesUntilNow() {
    return read(hosts).receivedBySocket.entrySet().stream()
        .mapToLong(now -> now.getValue() - receivedBySocket.getOrDefault(now.getKey(), 0L))
        .sum();
  }
}
