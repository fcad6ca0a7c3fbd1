package io.ssyncd.testkit.differential;

/**
 * What a client observed.
 *
 * @param status the HTTP status, or 0 if the current HAProxy process did not respond
 * @param machine the last byte of the address that the request reached, or 0
 * @param port the port that the request reached, which identifies the backend, or 0
 * @param forwardedFor the X-Forwarded-For header that the server received
 * @param detail diagnostic text, which no comparison uses
 */
record Response(int status, int machine, int port, String forwardedFor, String detail) {
  static Response none(String reason) {
    return new Response(0, 0, 0, "", reason);
  }

  Response withDetail(String more) {
    return new Response(status, machine, port, forwardedFor, detail + ", " + more);
  }

  boolean isServed() {
    return status == 200;
  }

  @Override
  public String toString() {
    if (!isServed()) {
      return (status == 0 ? "no response" : "status " + status) + " (" + detail + ")";
    }
    if (machine == 0) {
      return "admitted (" + detail + ")";
    }
    return "%s port %d%s (%s)"
        .formatted(
            machine == Machines.SPARE ? "balanced again," : "machine " + machine,
            port,
            forwardedFor.isEmpty() ? "" : " for " + forwardedFor,
            detail);
  }
}
