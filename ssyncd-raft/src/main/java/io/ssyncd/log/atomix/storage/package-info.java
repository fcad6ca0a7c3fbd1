/**
 * Makes the Raft log, the snapshots and the cluster configuration durable, and checks them at
 * startup (Raft paper, Figure 2 and section 7). Start with {@link LogFiles} and {@link LogSyncer}.
 */
@NullMarked
package io.ssyncd.log.atomix.storage;

import org.jspecify.annotations.NullMarked;
