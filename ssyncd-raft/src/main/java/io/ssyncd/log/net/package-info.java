/** Resolves the members' host names, for Raft and dataset connections. This package is internal. */
@NullMarked
package io.ssyncd.log.net;

import org.jspecify.annotations.NullMarked;
