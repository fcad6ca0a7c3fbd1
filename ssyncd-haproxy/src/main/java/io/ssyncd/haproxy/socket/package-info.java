/**
 * The cluster socket, which speaks the command language of HAProxy's admin socket. This package is
 * internal; see docs/guides/haproxy-runtime.md. Commands and responses are ISO-8859-1 text.
 */
@NullMarked
package io.ssyncd.haproxy.socket;

import org.jspecify.annotations.NullMarked;
