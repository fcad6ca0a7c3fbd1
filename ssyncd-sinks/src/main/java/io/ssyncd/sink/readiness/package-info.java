/**
 * Runs the background checks that decide whether this host is ready for a failover. Start with
 * {@link ReadinessPoller}. Not part of the public API.
 */
@NullMarked
package io.ssyncd.sink.readiness;

import org.jspecify.annotations.NullMarked;
