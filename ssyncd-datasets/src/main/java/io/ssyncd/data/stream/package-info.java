/**
 * Questions and long answers between balancers, on a port of their own: the log's has heartbeats to
 * keep. Blocking TLS sockets with the members' certificates, a thread for each.
 */
@NullMarked
package io.ssyncd.data.stream;

import org.jspecify.annotations.NullMarked;
