/**
 * Receives VRRP packets and sends raw ones through native calls, which the library does not make.
 */
@NullMarked
package io.ssyncd.daemon.vrrp;

import org.jspecify.annotations.NullMarked;
