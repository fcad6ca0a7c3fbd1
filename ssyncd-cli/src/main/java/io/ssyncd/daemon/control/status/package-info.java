/**
 * Handles the control commands that report the state of the cluster or compare its members. Start
 * with {@link StatusHandlers}.
 */
@NullMarked
package io.ssyncd.daemon.control.status;

import org.jspecify.annotations.NullMarked;
