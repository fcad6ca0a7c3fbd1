/**
 * Reads HAProxy's stick tables by joining the local HAProxy as a peer (peers protocol 2.1). This
 * package is internal. See docs/internals/design/haproxy.md for the protocol behaviour it relies
 * on.
 */
@NullMarked
package io.ssyncd.source.haproxy;

import org.jspecify.annotations.NullMarked;
