/**
 * System tests of membership changes, network partitions and the loss of the quorum. Start with
 * {@link QuorumTest}.
 */
@NullMarked
package io.ssyncd.system.membership;

import org.jspecify.annotations.NullMarked;
