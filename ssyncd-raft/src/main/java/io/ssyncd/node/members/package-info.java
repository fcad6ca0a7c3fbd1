/**
 * The status messages that members exchange outside the Raft log, and the comparisons based on
 * them. Internal API. Start with {@link ClusterMemberView}.
 *
 * <p>The leader sends the other members a list of the backends that were enabled or disabled with
 * {@code poundctl}. This list is sent outside the Raft log, because members that run ssyncd's
 * pre-release would halt on the unknown entry type.
 */
@NullMarked
package io.ssyncd.node.members;

import org.jspecify.annotations.NullMarked;
