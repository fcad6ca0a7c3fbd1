/**
 * xt_recent: the format of its tables, the jiffies clock, the source that ingests from them, and
 * the events that tell it of new clients.
 *
 * <p>Jiffies are compared raw to detect changes, because converting them to wall-clock time jitters
 * by one tick. If {@code recent.proc-dir} belongs to another network namespace, conntrack hints
 * describe the wrong flows; this costs only extra polls within the CPU budget.
 */
@NullMarked
package io.ssyncd.source.recent;

import org.jspecify.annotations.NullMarked;
