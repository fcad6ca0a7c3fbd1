/**
 * System tests of dataset replication, in which each daemon has its own real btrfs or ZFS file
 * system. Start with {@link DatasetFaultScenarios}.
 */
@NullMarked
package io.ssyncd.system.data;

import org.jspecify.annotations.NullMarked;
