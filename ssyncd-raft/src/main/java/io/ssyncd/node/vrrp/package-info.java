/** The interfaces through which the daemon supplies raw sockets. This package is internal. */
@NullMarked
package io.ssyncd.node.vrrp;

import org.jspecify.annotations.NullMarked;
