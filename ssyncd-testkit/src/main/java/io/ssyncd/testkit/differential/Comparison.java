package io.ssyncd.testkit.differential;

import java.util.Optional;

/**
 * The responses of both setups to the same request. ssyncd is at fault only where plain peers did
 * what the client's history demands, because otherwise a difference can mean that ssyncd is better.
 */
record Comparison(int client, Expectation expected, Response plain, Response ssyncd) {
  enum Fault {
    MOVED,
    BLOCKED,
    MISROUTED,
    ADMITTED
  }

  /**
   * The response that follows from a client's history.
   *
   * @param machine the machine on which the client last logged in, or 0 if any will do
   */
  record Expectation(boolean served, int machine) {
    static final Expectation SERVED = new Expectation(true, 0);
    static final Expectation DENIED = new Expectation(false, 0);

    static Expectation servedBy(int machine) {
      return new Expectation(true, machine);
    }

    boolean isMetBy(Response response) {
      return response.isServed() == served && (machine == 0 || response.machine() == machine);
    }
  }

  boolean plainMeetsExpectation() {
    return expected.isMetBy(plain);
  }

  boolean bothMeetExpectation() {
    return plainMeetsExpectation() && expected.isMetBy(ssyncd);
  }

  Optional<Fault> fault() {
    if (!expected.served()) {
      return !plain.isServed() && ssyncd.isServed()
          ? Optional.of(Fault.ADMITTED)
          : Optional.empty();
    }
    if (!plain.isServed()) {
      return Optional.empty();
    }
    if (!ssyncd.isServed()) {
      return Optional.of(Fault.BLOCKED);
    }
    if (plain.port() != ssyncd.port() || !plain.forwardedFor().equals(ssyncd.forwardedFor())) {
      return Optional.of(Fault.MISROUTED);
    }
    return plainMeetsExpectation() && !expected.isMetBy(ssyncd)
        ? Optional.of(Fault.MOVED)
        : Optional.empty();
  }
}
