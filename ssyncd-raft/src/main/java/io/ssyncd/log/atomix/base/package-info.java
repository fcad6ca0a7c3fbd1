/**
 * Small building blocks that the other parts of the Atomix adapter share: access to the Raft server
 * thread, contact timers, counters and the handling of fatal errors. Start with {@link
 * RaftThreadExecutor} and {@link FatalErrorHandler}.
 */
@NullMarked
package io.ssyncd.log.atomix.base;

import org.jspecify.annotations.NullMarked;
