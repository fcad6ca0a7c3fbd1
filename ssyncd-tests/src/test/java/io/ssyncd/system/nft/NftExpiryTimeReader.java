package io.ssyncd.system.nft;

import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.net.InetAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Reads the absolute expiry times of nftables map elements. The nft command prints only remaining
 * times and runs with an unknown delay, so each query includes a reference element whose expiry
 * time is known.
 */
final class NftExpiryTimeReader {
  /** The number of elements in one query. nft 1.0.6 cannot handle more. */
  private static final int BATCH_SIZE = 50;

  /**
   * The number of attempts to add a reference element. The fastest attempt is used, because its
   * duration bounds the measurement error.
   */
  private static final int TRIES = 20;

  private static final Pattern ELEMENT =
      Pattern.compile("([0-9a-f.:]+)(?: timeout \\w+)? expires (\\w+)");
  private static final Pattern PART = Pattern.compile("(\\d+)(ms|[dhms])");
  private static final Map<String, Long> MS =
      Map.of("ms", 1L, "s", 1_000L, "m", 60_000L, "h", 3_600_000L, "d", 86_400_000L);

  private final NetworkNamespace host;
  private final String map;
  private final String known;
  private final long knownEndMs;
  private final long errorMs;

  private NftExpiryTimeReader(
      NetworkNamespace host, String map, String known, long knownEndMs, long errorMs) {
    this.host = host;
    this.map = map;
    this.known = known;
    this.knownEndMs = knownEndMs;
    this.errorMs = errorMs;
  }

  /**
   * Creates a reader for a map on the host, and adds reference elements to that map.
   *
   * @param free a prefix of addresses that are unused in the map
   * @param lifeMs the map's default element timeout
   */
  static NftExpiryTimeReader of(NetworkNamespace host, String map, String free, long lifeMs)
      throws IOException, InterruptedException {
    NftExpiryTimeReader best = null;
    for (int i = 1; i <= TRIES; i++) {
      String address = free + i;
      long before = System.currentTimeMillis();
      host.run("nft", "add", "element", map, "{ " + address + " : 0x200 }");
      long after = System.currentTimeMillis();
      long error = (after - before + 1) / 2;
      if (best == null || error < best.errorMs) {
        String known = InetAddress.getByName(address).getHostAddress();
        best = new NftExpiryTimeReader(host, map, known, (before + after) / 2 + lifeMs, error);
      }
    }
    return best;
  }

  /** Returns the maximum error of the measured expiry times, in milliseconds. */
  long errorMs() {
    return errorMs;
  }

  /**
   * Returns the expiry time of each client's element, in epoch milliseconds.
   *
   * @throws IOException if an element is missing
   */
  Map<String, Long> readExpiryTimesMs(List<String> clients)
      throws IOException, InterruptedException {
    Map<String, Long> ends = new HashMap<>();
    for (int from = 0; from < clients.size(); from += BATCH_SIZE) {
      List<String> some = clients.subList(from, Math.min(clients.size(), from + BATCH_SIZE));
      String keys = known + ", " + String.join(", ", some);
      Map<String, Long> left = new HashMap<>();
      Matcher element = ELEMENT.matcher(host.run("nft", "get", "element", map, "{ " + keys + " }"));
      while (element.find()) {
        String client = InetAddress.getByName(element.group(1)).getHostAddress();
        left.put(client, parseDurationMs(element.group(2)));
      }
      long now = knownEndMs - left.remove(known);
      left.forEach((client, ms) -> ends.put(client, now + ms));
    }
    return ends;
  }

  /** Parses an nft duration such as {@code 9m59s920ms} into milliseconds. */
  private static long parseDurationMs(String span) {
    long ms = 0;
    Matcher part = PART.matcher(span);
    while (part.find()) {
      ms += Long.parseLong(part.group(1)) * MS.get(part.group(2));
    }
    return ms;
  }
}
