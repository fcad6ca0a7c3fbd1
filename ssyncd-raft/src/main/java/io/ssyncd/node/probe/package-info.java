/**
 * Probes the path that clients use. Members send each other TCP, HTTP and HTTPS requests, and the
 * results become part of their readiness. Internal API. Start with {@link ProbeMonitor}.
 */
@NullMarked
package io.ssyncd.node.probe;

import org.jspecify.annotations.NullMarked;
