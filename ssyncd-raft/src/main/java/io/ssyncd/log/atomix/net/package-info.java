/**
 * Requests and answers between members over TCP: one connection a direction, a greeting that says
 * who speaks to whom in which cluster, frames of bounded size, and a time-out for everything. It
 * stands where Atomix' own messaging stood, which resolves names backwards on its network threads,
 * waits for ever for a greeting that does not come, keeps a dead connection as long as TCP does,
 * and takes a frame of any length from anybody. With TLS both ends show a certificate, and it names
 * the member that speaks.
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
