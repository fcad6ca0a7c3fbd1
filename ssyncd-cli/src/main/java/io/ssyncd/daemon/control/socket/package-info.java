/**
 * Serves the Unix control sockets, which carry one JSON request or response per line. Start with
 * {@link ControlSocket}.
 */
@NullMarked
package io.ssyncd.daemon.control.socket;

import org.jspecify.annotations.NullMarked;
