package io.ssyncd.source.pound;

import io.ssyncd.node.Warning;
import java.util.List;

/**
 * A snapshot of the status of the connection to one Pound.
 *
 * @param connected whether Pound is connected
 * @param live whether Pound was shown to send session events on this connection
 * @param sessions the number of sessions that Pound is known to hold
 * @param bound the maximum number of tracked sessions
 * @param overflows how many sessions were ignored because of that limit
 * @param events frames received since this process started
 * @param malformed connections that ended with invalid data
 * @param late reported sessions that had already exceeded their TTL
 * @param unexpected frames of a type that Pound should never send
 * @param connections the number of connections so far
 * @param warnings the current warnings
 */
public record LinkStatus(
    boolean connected,
    boolean live,
    int sessions,
    int bound,
    long overflows,
    long events,
    long malformed,
    long late,
    long unexpected,
    long connections,
    List<Warning> warnings) {
  public LinkStatus {
    warnings = List.copyOf(warnings);
  }
}
