/**
 * Starts the {@code ssyncd} process and connects the configuration, the cluster member, the control
 * socket and the metrics server. Start with {@link Main}, then read {@code DaemonRunner}.
 */
@NullMarked
package io.ssyncd.daemon;

import org.jspecify.annotations.NullMarked;
