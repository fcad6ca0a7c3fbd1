package io.ssyncd.ctl.client;

import com.fasterxml.jackson.databind.node.ObjectNode;

/**
 * The final message of the daemon's response on the control socket.
 *
 * @param exitCode the exit code that the daemon assigns to the command
 * @param result the response data, apart from the items that were streamed before this message
 */
public record DaemonResponse(int exitCode, ObjectNode result) {}
