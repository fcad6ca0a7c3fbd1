/**
 * Contains the commands that change leadership, membership and maintenance mode, or reload or stop
 * the daemon. Start with {@link SwitchCommand}.
 */
@NullMarked
package io.ssyncd.ctl.cluster;

import org.jspecify.annotations.NullMarked;
