package io.ssyncd.ctl.client;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.ResponseJson;

/**
 * The final message of the daemon's response on the control socket.
 *
 * @param exitCode the exit code that the daemon assigns to the command
 * @param result the response data, apart from the items that were streamed before this message
 */
public record DaemonResponse(int exitCode, ObjectNode result) {
  public <T extends Record> T as(Class<T> type) {
    return ResponseJson.read(result, type);
  }
}
