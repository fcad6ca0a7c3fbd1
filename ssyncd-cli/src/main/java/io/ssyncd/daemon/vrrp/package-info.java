/** Receives VRRP packets through native calls, which the library does not make. */
@NullMarked
package io.ssyncd.daemon.vrrp;

import org.jspecify.annotations.NullMarked;
