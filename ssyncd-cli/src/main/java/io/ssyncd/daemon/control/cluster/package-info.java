/**
 * Handles the control commands that change leadership, membership and maintenance mode, or stop the
 * daemon. Start with {@link HandoverHandlers}.
 */
@NullMarked
package io.ssyncd.daemon.control.cluster;

import org.jspecify.annotations.NullMarked;
