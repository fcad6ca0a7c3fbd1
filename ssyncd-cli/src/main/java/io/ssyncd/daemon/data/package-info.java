/**
 * Exposes datasets to operators through control commands, metrics and a section of the status.
 * Start with {@link DatasetControlAndMonitoring}.
 */
@NullMarked
package io.ssyncd.daemon.data;

import org.jspecify.annotations.NullMarked;
