/**
 * Orders the work of a member's parts. Internal API. {@link NodeComponents} has the order of
 * start-up, {@link NodeEventDispatcher} that of each event, and {@link NodeShutdown} that of
 * shutdown.
 */
@NullMarked
package io.ssyncd.node.lifecycle;

import org.jspecify.annotations.NullMarked;
