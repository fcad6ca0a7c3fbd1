/** Inspects the sockets of local proxies. This package is internal. */
@NullMarked
package io.ssyncd.source.socket;

import org.jspecify.annotations.NullMarked;
