/**
 * Code that the command lines of the daemon and of ssyncdctl share: usage errors, terminal
 * escaping, log formatting and status summaries. Start with {@link StatusSummary}.
 */
@NullMarked
package io.ssyncd.cli;

import org.jspecify.annotations.NullMarked;
