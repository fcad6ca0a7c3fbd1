/**
 * Who leads: from an election to sources that speak, the lease, and handing leadership on.
 * Internal: no API for programs.
 *
 * <p>A leader's write to a sink ends with its term, and the successor compares the sink again. An
 * operator's write on a follower is not fenced, because it writes only committed records.
 */
@NullMarked
package io.ssyncd.node.leader;

import org.jspecify.annotations.NullMarked;
