/** Deliberately faulty daemons for system tests. Start with {@link DivergingStateDaemon}. */
@NullMarked
package io.ssyncd.daemon;

import org.jspecify.annotations.NullMarked;
