/**
 * Replicates HAProxy's run-time changes: server states, weights, and entries of maps and ACLs. This
 * package is internal; see docs/internals/design/overrides.md. Text from HAProxy is ISO-8859-1, so
 * that each character is one byte. Map contents are secret, and appear in no message.
 */
@NullMarked
package io.ssyncd.sink.haproxy.override;

import org.jspecify.annotations.NullMarked;
