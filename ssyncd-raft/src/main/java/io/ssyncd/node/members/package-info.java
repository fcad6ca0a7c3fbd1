/**
 * The status messages that members exchange outside the Raft log, and the comparisons of members
 * that use these messages. Internal API. Start with {@link ClusterMemberView}.
 *
 * <p>The leader's status message also lists the backends that were enabled or disabled with {@code
 * poundctl}.
 */
@NullMarked
package io.ssyncd.node.members;

import org.jspecify.annotations.NullMarked;
