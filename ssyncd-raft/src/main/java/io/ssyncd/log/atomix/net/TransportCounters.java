package io.ssyncd.log.atomix.net;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.atomic.LongAdder;

/** Counts rejected connections, timeouts and other transport events for metrics. */
public final class TransportCounters {
  /** Incoming connections that were rejected or dropped before their handshake completed. */
  final LongAdder rejectedHandshakes = new LongAdder();

  /** Connections rejected because their source address is not allowed. */
  final LongAdder notAllowed = new LongAdder();

  /** Connections dropped because of an oversized or malformed frame. */
  final LongAdder badFrames = new LongAdder();

  /** Connections evicted by a newer one because a connection limit was reached. */
  final LongAdder tooManyConnections = new LongAdder();

  /** Messages that were not sent because the request queue or the send buffer was full. */
  final LongAdder droppedMessages = new LongAdder();

  final LongAdder timeouts = new LongAdder();

  /** Outgoing connections established to other members. */
  final LongAdder connects = new LongAdder();

  /** Failed TLS handshakes, both incoming and outgoing. */
  final LongAdder tlsFailures = new LongAdder();

  /** Peer certificates that named an unexpected member or cluster. */
  final LongAdder wrongNames = new LongAdder();

  /** Handshakes that failed because either side had a missing or different shared key. */
  final LongAdder wrongKeys = new LongAdder();

  /** Connections rejected because only one side used TLS. */
  final LongAdder tlsMismatches = new LongAdder();

  /**
   * Established connections closed because the peer's certificate expired or its CA is no longer
   * trusted.
   */
  final LongAdder outdatedCertificates = new LongAdder();

  /** Successful reloads of changed certificate files. */
  final LongAdder tlsRenewals = new LongAdder();

  /** Failed reloads of changed certificate files. */
  final LongAdder tlsRenewalFailures = new LongAdder();

  /** Returns the current counter values by metric name. */
  public Map<String, Long> snapshot() {
    Map<String, Long> counts = new LinkedHashMap<>();
    counts.put("strangers", rejectedHandshakes.sum());
    counts.put("not_allowed", notAllowed.sum());
    counts.put("bad_frames", badFrames.sum());
    counts.put("too_many_connections", tooManyConnections.sum());
    counts.put("full_links", droppedMessages.sum());
    counts.put("timeouts", timeouts.sum());
    counts.put("connects", connects.sum());
    counts.put("tls_failures", tlsFailures.sum());
    counts.put("wrong_names", wrongNames.sum());
    counts.put("wrong_keys", wrongKeys.sum());
    counts.put("mixed_transports", tlsMismatches.sum());
    counts.put("outdated_certificates", outdatedCertificates.sum());
    counts.put("tls_renewals", tlsRenewals.sum());
    counts.put("tls_renewal_failures", tlsRenewalFailures.sum());
    return counts;
  }
}
