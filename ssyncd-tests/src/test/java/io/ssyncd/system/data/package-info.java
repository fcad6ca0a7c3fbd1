/** Datasets of real daemons, each with a real btrfs or ZFS of its own. */
@NullMarked
package io.ssyncd.system.data;

import org.jspecify.annotations.NullMarked;
