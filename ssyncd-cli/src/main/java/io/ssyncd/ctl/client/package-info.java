/**
 * Sends requests to the daemon's control socket, and gives each command its options and output
 * streams. Start with {@link CliContext}.
 */
@NullMarked
package io.ssyncd.ctl.client;

import org.jspecify.annotations.NullMarked;
