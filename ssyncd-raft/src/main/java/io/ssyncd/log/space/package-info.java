/** Disk space that is set aside for the Raft log. Internal to ssyncd. */
@NullMarked
package io.ssyncd.log.space;

import org.jspecify.annotations.NullMarked;
