/** Connects shared directories to the daemon: startup, control commands, status and metrics. */
@NullMarked
package io.ssyncd.daemon.directories;

import org.jspecify.annotations.NullMarked;
