/**
 * Compares members by their readiness. Internal API. {@code health.Health} computes the readiness,
 * and members report it outside the Raft log.
 */
@NullMarked
package io.ssyncd.node.readiness;

import org.jspecify.annotations.NullMarked;
