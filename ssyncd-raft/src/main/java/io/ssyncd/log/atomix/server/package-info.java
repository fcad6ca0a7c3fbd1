/**
 * Connects the embedded Raft server to the network, and drives its joining, membership changes and
 * leadership takeover (Raft paper, section 6). Start with {@link RaftMessaging} and {@link
 * RaftConfigurationReconciler}.
 */
@NullMarked
package io.ssyncd.log.atomix.server;

import org.jspecify.annotations.NullMarked;
