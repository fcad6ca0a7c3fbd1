/**
 * Carries requests and responses between members over TCP. Start with {@link
 * io.ssyncd.log.atomix.net.Transport}. Each direction has its own connection, which opens with a
 * handshake that names the cluster and both members. Frames have a bounded size, and every
 * operation has a timeout.
 *
 * <p>This package replaces Atomix's messaging, which does reverse DNS lookups on network threads,
 * has no handshake timeout, leaves dead connections to TCP, and accepts frames of any size from any
 * host. With TLS, both ends present a certificate that names the member.
 *
 * <p>Connections with TLS follow these rules:
 *
 * <ul>
 *   <li>After a renewal, the daemon keeps its old connection open until the peer has accepted the
 *       new certificate, so renewal loses no requests.
 *   <li>Peer certificates are revalidated every 2 s, so a connection cannot outlive its
 *       certificates.
 *   <li>The daemon allows 64 incoming connections that have sent nothing yet, and 64 that are in
 *       the handshake. When a limit is exceeded, it closes a connection from the IP address with
 *       the most such connections.
 * </ul>
 */
@NullMarked
package io.ssyncd.log.atomix.net;

import org.jspecify.annotations.NullMarked;
