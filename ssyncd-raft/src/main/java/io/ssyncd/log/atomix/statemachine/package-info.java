/**
 * Applies committed log entries to the caller's state machine, and connects that state machine to
 * the log's snapshots (Raft paper, sections 5.3 and 7). Start with {@link StateMachineAdapter}.
 */
@NullMarked
package io.ssyncd.log.atomix.statemachine;

import org.jspecify.annotations.NullMarked;
