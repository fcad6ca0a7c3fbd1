/**
 * Defines the contract of a control command: request parsing, responses, exit codes, permissions
 * and redaction. Start with {@link ControlHandler}.
 */
@NullMarked
package io.ssyncd.daemon.control.api;

import org.jspecify.annotations.NullMarked;
