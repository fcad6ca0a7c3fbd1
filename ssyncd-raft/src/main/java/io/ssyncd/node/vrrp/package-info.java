/** The interface through which the daemon supplies VRRP packets. This package is internal. */
@NullMarked
package io.ssyncd.node.vrrp;

import org.jspecify.annotations.NullMarked;
