/**
 * The replicated log, its configuration and the state machine that it drives. Start with {@link
 * io.ssyncd.log.ReplicatedLog}.
 */
@NullMarked
package io.ssyncd.log;

import org.jspecify.annotations.NullMarked;
