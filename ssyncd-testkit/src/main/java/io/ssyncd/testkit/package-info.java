/**
 * Shared support for system tests: real processes, network namespaces and private mounts. Start
 * with {@link ClusterSpec} and {@link DaemonCluster}.
 */
@NullMarked
package io.ssyncd.testkit;

import org.jspecify.annotations.NullMarked;
