/**
 * The log on Atomix Raft: the only package that knows Atomix.
 *
 * <p>Log segments are memory-mapped, and reading a segment while it is deleted crashes the process.
 * All log reads therefore run on the Raft server's thread, in parts of 256 KiB so that heartbeats
 * are not delayed.
 */
@NullMarked
package io.ssyncd.log.atomix;

import org.jspecify.annotations.NullMarked;
