/**
 * The rules that turn readiness into decisions: {@link io.ssyncd.node.readiness.Ranking} compares
 * members, and {@link io.ssyncd.node.readiness.HandoverPolicy} decides when a leader steps aside.
 * They do no I/O and read no clock. {@code status.ReadinessMonitor} computes their input.
 */
@NullMarked
package io.ssyncd.node.readiness;

import org.jspecify.annotations.NullMarked;
