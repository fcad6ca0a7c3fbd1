/** Exports the daemon's metrics to Prometheus. Start with {@link MetricsServer}. */
@NullMarked
package io.ssyncd.daemon.metrics;

import org.jspecify.annotations.NullMarked;
