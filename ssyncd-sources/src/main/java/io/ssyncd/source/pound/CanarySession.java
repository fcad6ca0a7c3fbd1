package io.ssyncd.source.pound;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;

/**
 * Creates a dummy session, the canary, that tests whether Pound still sends session events. ssyncd
 * writes the canary to Pound before it requests a session dump. If Pound does not report the
 * canary, Pound has stopped sending events.
 *
 * <p>The canary's last-access time is in 1970, so Pound's next expiry sweep removes it. Canaries
 * are never replicated, regardless of which member wrote them.
 */
final class CanarySession {
  /**
   * The prefix of every dummy session's key. It starts with a control character, which cannot occur
   * in a real header, cookie or URL.
   */
  private static final Bytes PREFIX =
      Bytes.of("\u0001ssyncd-canary-".getBytes(StandardCharsets.US_ASCII));

  /** A placeholder address. Pound selects the backend by its position and only logs the address. */
  private static final Bytes ADDRESS = Bytes.utf8("0.0.0.0");

  /**
   * The dummy session's last access, one second after the Unix epoch. The value cannot be 0,
   * because Pound interprets 0 as the current time.
   */
  private static final long LAST_ACCESS_MS = 1000;

  private CanarySession() {}

  static boolean isCanarySessionKey(HttpKey key) {
    Bytes bytes = key.key();
    if (bytes.length() < PREFIX.length()) {
      return false;
    }
    for (int i = 0; i < PREFIX.length(); i++) {
      if (bytes.at(i) != PREFIX.at(i)) {
        return false;
      }
    }
    return true;
  }

  /**
   * Creates the dummy session for one dump, in the first service that has sticky sessions and a
   * backend.
   *
   * @param dumpSequenceNumber distinguishes this dummy session from earlier ones that are still in
   *     Pound
   * @return empty if the farm has no such service
   */
  static Optional<HttpSession> createForDump(
      FarmConfig farm, String farmName, long dumpSequenceNumber) {
    for (int l = 0; l < farm.listeners().size(); l++) {
      List<FarmConfig.Service> services = farm.listeners().get(l).services();
      for (int s = 0; s < services.size(); s++) {
        if (services.get(s).keepsSessions() && !services.get(s).backends().isEmpty()) {
          Bytes key = Bytes.utf8(PREFIX.latin1() + Long.toHexString(dumpSequenceNumber));
          return Optional.of(
              new HttpSession(new HttpKey(farmName, l, s, key), 0, ADDRESS, LAST_ACCESS_MS));
        }
      }
    }
    return Optional.empty();
  }
}
