/** Connects shared directories to the member list, the data port and the readiness checks. */
@NullMarked
package io.ssyncd.directories.cluster;

import org.jspecify.annotations.NullMarked;
