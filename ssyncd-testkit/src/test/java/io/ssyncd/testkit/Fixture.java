package io.ssyncd.testkit;

import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.Farm.SimulatedBackend;
import io.ssyncd.pound.standin.Farm.SimulatedListener;
import io.ssyncd.pound.standin.Farm.SimulatedService;
import io.ssyncd.pound.standin.SimulatorSessionType;
import java.util.List;

/**
 * Defines the test farm: the services that appear in the protocol captures, plus a few additional
 * ones.
 */
final class Fixture {
  static final String FARM = "f1";

  /**
   * A session TTL in seconds that exceeds both any test run and the age of the protocol captures.
   */
  static final int LONG_TTL_SECONDS = 1_000_000_000;

  /** The session TTL in seconds of the header service in the {@link #farmWithShortTtl} farm. */
  static final int SHORT_TTL_SECONDS = 5;

  /** The positions of the services of listener 1 that appear in no protocol capture. */
  static final int IPV6 = 2;

  static final int REDIRECTING = 3;

  private Fixture() {}

  static Farm farm() {
    return farm(LONG_TTL_SECONDS);
  }

  /**
   * Returns the test farm in which sessions of listener 1, service 1 expire after {@link
   * #SHORT_TTL_SECONDS} seconds.
   */
  static Farm farmWithShortTtl() {
    return farm(SHORT_TTL_SECONDS);
  }

  private static Farm farm(int headerTtl) {
    return new Farm(
        FARM,
        List.of(
            listener(
                service("ip", SimulatorSessionType.IP, "", LONG_TTL_SECONDS, 2),
                service("cookie", SimulatorSessionType.COOKIE, "sid", LONG_TTL_SECONDS, 2),
                service("url", SimulatorSessionType.URL, "id", LONG_TTL_SECONDS, 2),
                service("parm", SimulatorSessionType.PARM, "", LONG_TTL_SECONDS, 2)),
            listener(
                service("basic", SimulatorSessionType.BASIC, "", LONG_TTL_SECONDS, 2),
                service("header", SimulatorSessionType.HEADER, "X-User", headerTtl, 3),
                new SimulatedService(
                    "v6",
                    SimulatorSessionType.HEADER,
                    "X-User",
                    LONG_TTL_SECONDS,
                    List.of(SimulatedBackend.of("::1", 0))),
                new SimulatedService(
                    "redirect",
                    SimulatorSessionType.HEADER,
                    "X-User",
                    LONG_TTL_SECONDS,
                    List.of(
                        new SimulatedBackend(SimulatedBackend.REDIRECT, 0, 1, false),
                        new SimulatedBackend("127.0.0.1", 0, 9, true))))));
  }

  private static SimulatedListener listener(SimulatedService... services) {
    return new SimulatedListener("127.0.0.1", 0, List.of(services));
  }

  private static SimulatedService service(
      String name, SimulatorSessionType type, String id, int ttl, int backends) {
    return new SimulatedService(
        name,
        type,
        id,
        ttl,
        java.util.Collections.nCopies(backends, SimulatedBackend.of("127.0.0.1", 0)));
  }
}
