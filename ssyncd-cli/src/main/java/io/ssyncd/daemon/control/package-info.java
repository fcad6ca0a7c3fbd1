/**
 * Implements the control socket, through which {@code ssyncdctl} sends commands to the daemon.
 * Start with {@link ControlSocket}.
 *
 * <p>Each connection carries one request, and each line is one JSON object. The request names its
 * command in the field {@code verb}. The response is any number of {@code {"item":...}} lines, then
 * one line with {@code exit} and either {@code result} or {@code error}.
 *
 * <p>The control socket does not use HTTP, because an HTTP server has no advantage for a single
 * local client.
 */
@NullMarked
package io.ssyncd.daemon.control;

import io.ssyncd.daemon.control.socket.ControlSocket;
import org.jspecify.annotations.NullMarked;
