/**
 * System tests of stored data and resource limits: snapshots, full disks, memory and data of
 * earlier releases. Start with {@link ReleasedClusterTest}.
 */
@NullMarked
package io.ssyncd.system.storage;

import org.jspecify.annotations.NullMarked;
