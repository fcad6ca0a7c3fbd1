package io.ssyncd.log.atomix.net;

import io.ssyncd.log.concurrent.NamedCounters;
import java.util.concurrent.atomic.LongAdder;

/** Counts rejected connections, timeouts and other transport events for metrics. */
public final class TransportCounters extends NamedCounters {
  /** Incoming connections that were rejected or dropped before their handshake completed. */
  final LongAdder rejectedHandshakes = counter("strangers");

  /** Connections rejected because their source address is not allowed. */
  final LongAdder notAllowed = counter("not_allowed");

  /** Connections dropped because of an oversized or malformed frame. */
  final LongAdder badFrames = counter("bad_frames");

  /** Connections evicted by a newer one because a connection limit was reached. */
  final LongAdder tooManyConnections = counter("too_many_connections");

  /** Messages that were not sent because the request queue or the send buffer was full. */
  final LongAdder droppedMessages = counter("full_links");

  final LongAdder timeouts = counter("timeouts");

  /** Outgoing connections established to other members. */
  final LongAdder connects = counter("connects");

  /** Failed TLS handshakes, both incoming and outgoing. */
  final LongAdder tlsFailures = counter("tls_failures");

  /** Peer certificates that named an unexpected member or cluster. */
  final LongAdder wrongNames = counter("wrong_names");

  /** Handshakes that failed because either side had a missing or different shared key. */
  final LongAdder wrongKeys = counter("wrong_keys");

  /** Connections rejected because only one side used TLS. */
  final LongAdder tlsMismatches = counter("mixed_transports");

  /**
   * Established connections closed because the peer's certificate expired or its CA is no longer
   * trusted.
   */
  final LongAdder outdatedCertificates = counter("outdated_certificates");

  /** Successful reloads of changed certificate files. */
  final LongAdder tlsRenewals = counter("tls_renewals");

  /** Failed reloads of changed certificate files. */
  final LongAdder tlsRenewalFailures = counter("tls_renewal_failures");
}
