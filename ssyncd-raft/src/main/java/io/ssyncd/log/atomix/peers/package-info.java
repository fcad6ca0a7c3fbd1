/**
 * Probes the other members for reachability, Raft state and clock offset, and carries requests
 * between members outside the Raft log. Start with {@link RaftPeerProber}.
 */
@NullMarked
package io.ssyncd.log.atomix.peers;

import org.jspecify.annotations.NullMarked;
