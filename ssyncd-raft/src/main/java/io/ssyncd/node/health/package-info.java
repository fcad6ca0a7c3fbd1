/**
 * The part of a member that decides whether this host could serve clients. Internal API. {@link
 * Health} is its interface. {@link HealthPart} owns the readiness, the probes, the record of
 * verified service and keepalived's track file. It uses the cluster and replication parts.
 *
 * <p>The node thread computes the readiness, and any thread may read it. The probes run on {@code
 * ssyncd-probe-*}, and {@code ssyncd-track-NAME} writes the track file.
 */
@NullMarked
package io.ssyncd.node.health;

import org.jspecify.annotations.NullMarked;
