/**
 * Carries the requests and transfer streams of datasets and shared directories between members. It
 * uses a separate port, so that large transfers do not delay Raft heartbeats. Each connection is a
 * blocking TLS socket with its own thread, authenticated by the members' certificates. Start with
 * {@link DataPort}.
 */
@NullMarked
package io.ssyncd.data.stream;

import org.jspecify.annotations.NullMarked;
