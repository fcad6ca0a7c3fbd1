package io.ssyncd.source.pound;

import io.ssyncd.node.Warning;
import java.util.List;

/**
 * A snapshot of the status of the connection to one Pound.
 *
 * @param connected whether Pound is connected
 * @param live whether a check has confirmed that Pound sends session events on this connection
 * @param overflows the number of sessions that were ignored because the limit was reached
 * @param events the number of frames received since the daemon started
 * @param malformed the number of connections that ended because of invalid data
 * @param late the number of sessions that had already exceeded their TTL when Pound reported them
 * @param connections the number of connections so far
 * @param warnings the current warnings
 */
public record LinkStatus(
    boolean connected,
    boolean live,
    long overflows,
    long events,
    long malformed,
    long late,
    long connections,
    List<Warning> warnings) {
  public LinkStatus {
    warnings = List.copyOf(warnings);
  }
}
