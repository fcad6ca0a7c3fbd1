/**
 * Datasets in the cluster. The log has a {@code Catalogue} of each set, which says where it is
 * live; on each balancer a {@code SetLoop} makes the disk agree with that. Nobody sends: members
 * pull, so a deposed leader overwrites nobody.
 *
 * <p>The leader may take snapshots less often than a standby's {@code every} setting specifies.
 * After two such long intervals, the standby calculates the age limit for its readiness from the
 * leader's interval.
 */
@NullMarked
package io.ssyncd.data.cluster;

import org.jspecify.annotations.NullMarked;
