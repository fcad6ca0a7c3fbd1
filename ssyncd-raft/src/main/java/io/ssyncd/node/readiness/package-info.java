/**
 * Compares members by their readiness, and logs its changes. Internal API. {@code health.Health}
 * computes the readiness, and members report it outside the Raft log.
 */
@NullMarked
package io.ssyncd.node.readiness;

import org.jspecify.annotations.NullMarked;
